package token_test

import (
	"errors"
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind"
	"rescind/rescindtest"
	"rescind/token"
)

// slackRig has verifiers with different leeways on one clock. The clock starts at a full hour, so that no record's
// expiry is rounded up.
type slackRig struct {
	t   *testing.T
	now time.Time
}

var slackSecret = []byte("jX2v9Q!r7Tz#Lm4Kp8Wd$Yc6Bn1Gs5Hf")

func newSlackRig(t *testing.T) *slackRig {
	return &slackRig{t: t, now: time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)}
}

func (r *slackRig) node() *rescindtest.Node {
	return rescindtest.NewNode(func() time.Time { return r.now })
}

func (r *slackRig) verifier(node token.Checker, leeway time.Duration) *token.Verifier {
	issuer := token.TrustedIssuer{
		Issuer: "app", AllowAnyAudience: true, Algorithms: []string{"HS256"}, HS256Secret: slackSecret,
	}
	v, err := token.NewVerifier(r.t.Context(), token.VerifierConfig{
		Checker: node, Issuers: []token.TrustedIssuer{issuer}, Leeway: leeway,
		Now: func() time.Time { return r.now }, Logger: slog.New(slog.DiscardHandler), CacheTokens: 16,
	})
	expect(r.t, "NewVerifier", err, nil)
	r.t.Cleanup(v.Close)
	return v
}

// mint returns a token that is issued at iat, and lives longer than allowed by excess.
func (r *slackRig) mint(iat time.Time, excess time.Duration, without ...string) string {
	claims := jwt.MapClaims{
		"iss": "app", "sub": "ada", "sid": "phone", "jti": "one", "client_id": "web",
		"iat": iat.Unix(), "exp": iat.Add(token.DefaultMaxLifetime + excess).Unix(),
	}
	for _, name := range without {
		delete(claims, name)
	}
	unsigned := jwt.NewWithClaims(jwt.SigningMethodHS256, claims)
	unsigned.Header["kid"] = "key"
	raw, err := unsigned.SignedString(slackSecret)
	expect(r.t, "sign", err, nil)
	return raw
}

// slackByLeeway has each leeway in seconds, and the slack that it leaves.
var slackByLeeway = map[time.Duration]time.Duration{-1: 5, 5: 5, 30: 5, 55: 5, 58: 2, 60: 0}

func TestATokenMayBeAMomentTooLong(t *testing.T) {
	r := newSlackRig(t)
	for leeway, slack := range slackByLeeway {
		leeway, slack = leeway*time.Second, slack*time.Second
		v := r.verifier(r.node(), leeway)
		what := fmt.Sprintf("with a leeway of %v", leeway)

		verified, err := v.Verify(r.mint(r.now, slack))
		expect(t, what, err, nil)
		if want := r.now.Add(token.DefaultMaxLifetime + slack); !verified.Token.ExpiresAt.Time().Equal(want) {
			t.Errorf("%s, the token expires at %v, want %v", what, verified.Token.ExpiresAt.Time(), want)
		}
		_, err = v.Verify(r.mint(r.now, slack+time.Second))
		expect(t, what+", beyond the slack", err, token.ErrLifetime)
		_, err = v.Verify(r.mint(r.now, time.Second, "iat"))
		expect(t, what+", without iat", err, token.ErrLifetime)

		_, err = v.VerifyToEndSession(r.mint(r.now, 5*time.Second))
		expect(t, what+", a logout of a token that another node accepts", err, nil)
		_, err = v.VerifyToEndSession(r.mint(r.now, 6*time.Second))
		expect(t, what+", a logout beyond the slack", err, token.ErrLifetime)
		_, err = v.VerifyToEndSession(r.mint(r.now, time.Second, "iat"))
		expect(t, what+", a logout without iat", err, token.ErrLifetime)
	}
}

// The worst case is a token that is revoked at its issue, from an issuer whose clock is as far ahead as any may be.
func TestNoTokenOutlivesTheRecordThatEndedIt(t *testing.T) {
	for _, scope := range rescind.Scopes() {
		for leeway := range slackByLeeway {
			for excess := time.Duration(0); excess <= 6*time.Second; excess += time.Second {
				for _, ahead := range []time.Duration{0, rescind.MaxClockSkew} {
					r := newSlackRig(t)
					raw := r.mint(r.now.Add(ahead), excess)
					if r.passesAfterItsRecord(raw, scope, leeway*time.Second) {
						t.Errorf("a token that is %v too long and %v ahead outlives its record of scope %v, with a leeway "+
							"of %d s", excess, ahead, scope, leeway)
					}
				}
			}
		}
	}
}

// passesAfterItsRecord revokes raw, and checks it at the first moment at which a sweep may have dropped that record.
func (r *slackRig) passesAfterItsRecord(raw string, scope rescind.Scope, leeway time.Duration) bool {
	node := r.node()
	v := r.verifier(node, leeway)
	verified, err := v.Verify(raw)
	if errors.Is(err, token.ErrLifetime) {
		return false
	}
	expect(r.t, "before the logout", err, nil)

	revocation := map[rescind.Scope]rescind.Revocation{
		rescind.ScopeJTI:      verified.This(),
		rescind.ScopeSID:      verified.Session(),
		rescind.ScopeSub:      verified.Subject(),
		rescind.ScopeClientID: {Scope: scope, Issuer: "app", ID: "web", IssuedBefore: verified.Token.IssuedAt.Time()},
		rescind.ScopeIss:      {Scope: scope, Issuer: "app", ID: "app", IssuedBefore: verified.Token.IssuedAt.Time()},
		rescind.ScopeKID:      {Scope: scope, Issuer: "app", ID: "key"},
	}[scope]
	receipt, err := node.Revoke(r.t.Context(), revocation, rescind.AckDefault)
	expect(r.t, fmt.Sprint("revoke ", scope), err, nil)
	_, err = v.Verify(raw)
	expect(r.t, fmt.Sprint("after revoking ", scope), err, token.ErrRevoked)

	record := rescind.Record{ExpiresAt: rescind.MillisOf(receipt.ExpiresAt)}
	for r.now = receipt.ExpiresAt; !record.IsPastRetention(rescind.MillisOf(r.now.Add(time.Second))); {
		r.now = r.now.Add(time.Second)
	}
	_, err = r.verifier(r.node(), leeway).Verify(raw)
	return err == nil
}
