package token_test

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind"
	"rescind/rescindtest"
	"rescind/token"
)

const readersSecret = "q7Vn2xLp9ZcR4tYw8KdHs3BmJf6GaE1uXo5NiC0eTzWb"

func issuerWithSecret(name, secret string) token.TrustedIssuer {
	return token.TrustedIssuer{Issuer: name, Algorithms: []string{"HS256"}, HS256Secret: []byte(secret)}
}

func verifierOfIssuers(t *testing.T, issuers ...token.TrustedIssuer) *token.Verifier {
	cfg := token.VerifierConfig{Checker: rescindtest.NewNode(time.Now), Issuers: issuers}
	v, err := token.NewVerifier(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { v.Close() })
	return v
}

func TestALogoutHasRecordsForItsReaders(t *testing.T) {
	now := time.Now().Truncate(time.Second)
	expiry := now.Add(10 * time.Minute)
	raw, _ := jwt.NewWithClaims(jwt.SigningMethodHS256, jwt.MapClaims{
		"iss": "app", "sub": "login", "uid": 7, "org": "acme", "device": "phone", "iat": now.Unix(), "exp": expiry.Unix(),
	}).SignedString([]byte(readersSecret))

	v := verifierOfIssuers(t, issuerWithSecret("app", readersSecret))
	reader := token.TrustedIssuer{
		Issuer: "shop", SubjectClaim: "uid", SubjectPrefixClaim: "org", SessionClaim: "device", RefreshWindow: time.Minute,
	}
	v.SetRecorded(token.Recorded{Readers: func(string, bool) ([]token.TrustedIssuer, error) {
		return []token.TrustedIssuer{reader}, nil
	}})
	wantRecord := func(step token.LogoutStep, scope rescind.Scope, id string) {
		key := rescind.Key{Scope: scope, Issuer: "shop", ID: id}
		if !slices.ContainsFunc(step.Before, func(r rescind.Revocation) bool { return r.Key == key }) {
			t.Errorf("the logout lacks the record for the %v %s", scope, id)
		}
	}

	step := v.PlanLogout(token.OwnLogout{Tokens: []string{raw}}).Steps[0]
	wantRecord(step, rescind.ScopeJTI, step.ID)
	wantRecord(step, rescind.ScopeSID, "phone")
	if lasts := step.ExpiresAt.Sub(expiry); lasts != reader.RefreshWindow {
		t.Errorf("the record outlasts the token by %v", lasts)
	}
	wantRecord(v.PlanLogout(token.OwnLogout{Tokens: []string{raw}, Everywhere: true}).Steps[0], rescind.ScopeSub, "acme:7")

	unknown := errors.New("the readers are unknown")
	v.SetRecorded(token.Recorded{Readers: func(string, bool) ([]token.TrustedIssuer, error) { return nil, unknown }})
	for _, plan := range []token.LogoutPlan{
		v.PlanLogout(token.OwnLogout{Tokens: []string{raw}}),
		v.Vouch("app", token.OwnClaims{Raw: raw, IssuedAt: now, ExpiresAt: expiry}).PlanLogout(),
	} {
		if plan.Err != unknown || len(plan.Steps) != 1 {
			t.Errorf("without readers, the plan has %d steps and the error %v", len(plan.Steps), plan.Err)
		}
	}
}

func TestALogoutEndsTheSessionThatAReaderWouldEnd(t *testing.T) {
	now := time.Now()
	raw, _ := jwt.NewWithClaims(jwt.SigningMethodHS256, jwt.MapClaims{
		"iss": "app", "sub": "ada", "sid": "tab", "device": "phone", "iat": now.Unix(), "exp": now.Add(time.Minute).Unix(),
	}).SignedString([]byte(readersSecret))
	v := verifierOfIssuers(t, issuerWithSecret("app", readersSecret))

	for name, c := range map[string]struct {
		reader token.TrustedIssuer
		want   []string
	}{
		"another claim":  {token.TrustedIssuer{Issuer: "shop", SessionClaim: "device"}, []string{"phone", "tab"}},
		"the same claim": {token.TrustedIssuer{Issuer: "shop", SessionClaim: "sid"}, []string{"tab"}},
		"a former claim": {token.TrustedIssuer{Issuer: "app", SessionClaim: "device"}, nil},
	} {
		v.SetRecorded(token.Recorded{Readers: func(string, bool) ([]token.TrustedIssuer, error) {
			return []token.TrustedIssuer{c.reader}, nil
		}})

		var got []string
		for _, record := range v.PlanLogout(token.OwnLogout{Tokens: []string{raw}}).Steps[0].Before {
			got = append(got, record.ID)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: the further records end %q, want %q", name, got, c.want)
		}
	}
}

func TestReadersLearnWhetherATokenIsVouched(t *testing.T) {
	now := time.Now()
	expiry := now.Add(time.Minute)
	claims := jwt.MapClaims{"iss": "app", "sid": "tab", "iat": now.Unix(), "exp": expiry.Unix()}
	raw, _ := jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString([]byte(readersSecret))

	v := verifierOfIssuers(t, issuerWithSecret("app", readersSecret))
	var got []bool
	v.SetRecorded(token.Recorded{Readers: func(_ string, isVouched bool) ([]token.TrustedIssuer, error) {
		got = append(got, isVouched)
		return nil, nil
	}})

	v.PlanLogout(token.OwnLogout{Tokens: []string{raw}})
	v.Vouch("app", token.OwnClaims{Raw: raw, IssuedAt: now, ExpiresAt: expiry}).PlanLogout()
	if !slices.Equal(got, []bool{false, true}) {
		t.Errorf("a verified and a vouched token count as vouched: %v", got)
	}
}
