// Package rescindtest helps to test programs that embed Rescind. It uses no disk, network or background goroutines.
//
//	k := rescindtest.New(t)
//	handler := token.Middleware(k.Verifier)(me)
//	raw := k.Token("ada", nil) // handler accepts this token,
//	k.Logout(raw)              // and now refuses it.
//
// To test with a guard, pass the result of [NewNode] to guard.New.
//
// A [Kit] has a real verifier and a real issuer, backed by a [Node] that keeps revocations in memory. All three
// share one [Clock], which stands still until the test moves it. A revocation is in effect when the call that makes
// it returns. A context that ends with its token may be cancelled a moment later.
package rescindtest

import (
	"crypto/rand"
	"log/slog"
	"maps"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"rescind"
	"rescind/token"
	"rescind/token/issuer"
	"rescind/token/signing"
)

// Issuer and Audience are the iss and aud of a Kit's tokens.
const (
	Issuer   = "https://issuer.test"
	Audience = "api"
)

// Clock is a wall clock that only a test moves. It is safe for concurrent use.
type Clock struct{ unixNano atomic.Int64 }

// Now returns the clock's current time.
func (c *Clock) Now() time.Time { return time.Unix(0, c.unixNano.Load()) }

// Set sets the clock to t.
func (c *Clock) Set(t time.Time) { c.unixNano.Store(t.UnixNano()) }

// Advance moves the clock by d. It does not fire timers, such as the one with which token.EndWithToken ends a
// request when its token expires. Use testing/synctest to test those.
func (c *Clock) Advance(d time.Duration) { c.unixNano.Add(int64(d)) }

// Kit bundles everything that is needed to test a handler that uses Rescind. Its methods fail the test on an error,
// so call them on the test's goroutine.
type Kit struct {
	Clock    *Clock
	Node     *Node
	Issuer   *issuer.Issuer
	Verifier *token.Verifier

	t    testing.TB
	keys *signing.KeySet
}

// New returns a Kit whose clock is set to the current time. Its Verifier trusts its Issuer and the issuers in
// others, such as one whose tokens the program signs itself. The Kit is closed when the test ends.
func New(t testing.TB, others ...token.TrustedIssuer) *Kit {
	t.Helper()
	k := &Kit{Clock: new(Clock), t: t}
	k.Clock.Set(time.Now())
	k.Node = NewNode(k.Clock.Now)
	t.Cleanup(func() { k.Node.Close() })
	log := slog.New(slog.NewTextHandler(t.Output(), nil))
	var err error
	k.keys, err = signing.Generate()
	k.must(err)
	k.Issuer, err = issuer.New(issuer.Config{
		Issuer: Issuer, Audience: []string{Audience}, Keys: k.keys,
		Checker: k.Node, Revoker: k.Node, Now: k.Clock.Now, Logger: log,
	})
	k.must(err)
	for _, other := range others {
		k.Node.ExtendLifetime(max(other.AccessLifetime, other.RefreshLifetime) + other.RefreshWindow)
	}
	k.Verifier, err = token.NewVerifier(t.Context(), token.VerifierConfig{
		Issuers: append(slices.Clip(others), k.Issuer.Trust()), Checker: k.Node, Now: k.Clock.Now, Logger: log,
	})
	k.must(err)
	t.Cleanup(k.Verifier.Close)
	return k
}

// Claims overrides a token's default claims. A nil value removes a claim.
type Claims = map[string]any

// Token returns a signed access token for subject that is valid for 15 minutes and belongs to a new session. claims
// can override any claim, including in ways that make the token invalid.
func (k *Kit) Token(subject string, claims Claims) string {
	k.t.Helper()
	now := k.Clock.Now()
	all := Claims{
		"iss": Issuer, "aud": Audience, "sub": subject, "jti": rand.Text(), "sid": rand.Text(),
		"iat": float64(now.UnixMilli()) / 1000, "exp": now.Add(issuer.DefaultAccessLifetime).Unix(),
	}
	maps.Copy(all, claims)
	if _, given := claims["auth_time"]; !given {
		all["auth_time"] = all["iat"]
	}
	maps.DeleteFunc(all, func(_ string, value any) bool { return value == nil })
	return k.sign(token.TypeAccess, all)
}

// sign signs exactly these claims, as a JWT of type typ.
func (k *Kit) sign(typ string, claims any) string {
	k.t.Helper()
	raw, err := k.keys.Signer(rescind.MillisOf(k.Clock.Now())).Sign(typ, claims)
	k.must(err)
	return raw
}

// Logout ends the session of an access token, as a logout at another node would.
func (k *Kit) Logout(raw string) {
	k.t.Helper()
	verified, err := k.Verifier.VerifyToRevoke(raw, token.Inspection{})
	k.must(err)
	_, err = k.Issuer.Logout(k.t.Context(), verified, rescind.AckDefault)
	k.must(err)
}

func (k *Kit) must(err error) {
	if k.t.Helper(); err != nil {
		k.t.Fatalf("rescindtest: %v", err)
	}
}
