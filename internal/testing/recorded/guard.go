package recorded

import (
	"encoding/json"
	"errors"
	"testing"

	"rescind"
	"rescind/guard"
	"rescind/token"
)

// Secret signs the tokens of the recorded guards.
var Secret = []byte("the secret of the recorded guard")

// GuardTokens are the tokens on which a released guard has worked. .ci/recorder/guard.go describes them.
type GuardTokens struct {
	Retired           [][2]string
	Ended             struct{ Access, Refresh []string }
	Alive             []string
	OwnEnded, OwnUsed []token.OwnClaims
}

// GuardTokens returns the tokens of the guard that has written to a store, such as "disk".
func (r *Recording) GuardTokens(t testing.TB, store string) (tokens GuardTokens) {
	r.Decode(t, "guard/"+store+".json", &tokens)
	if len(tokens.Retired)*len(tokens.Ended.Access)*len(tokens.OwnEnded)*len(tokens.OwnUsed) == 0 {
		t.Fatal("a list of recorded tokens is empty")
	}
	return tokens
}

// Verifier returns a verifier with the settings of the recorded guard. Unlike a guard, it takes the recording's clock.
func (r *Recording) Verifier(t testing.TB, node token.Checker) *token.Verifier {
	v, err := token.NewVerifier(t.Context(), token.VerifierConfig{
		Checker: node, MaxLifetime: Lifetime, Now: r.Now, Logger: quiet,
		Issuers: []token.TrustedIssuer{{
			Issuer: guard.DefaultIssuer, HS256Secret: Secret, Algorithms: []string{"HS256"},
			AllowNoIss: true, LenientClaims: true, RefreshLifetime: Lifetime,
		}},
	})
	check(t, err)
	t.Cleanup(v.Close)
	return v
}

// newGuard returns a guard with the recorded settings. It must run inside InBubble.
func newGuard(t testing.TB, node guard.Node, retryUntilUsed bool) *guard.Guard {
	g, err := guard.New(t.Context(), node, guard.Config{
		Secret: Secret, Lifetime: Lifetime, RetryUntilUsed: retryUntilUsed, Logger: quiet,
		// These are the upgrade steps for the recorded tokens.
		AllowMissing: []string{"sub", "sid"},
		Issuer:       token.TrustedIssuer{RefreshLifetime: Lifetime},
	})
	check(t, err)
	t.Cleanup(func() { _ = g.Close() })
	return g
}

// IsRefusal reports whether err matches target, or refuses a token that is JSON for its form.
func IsRefusal(err, target error, c token.OwnClaims) bool {
	_, isInvalid := errors.AsType[*rescind.InvalidError](err)
	isRefusedForm := isInvalid && json.Valid([]byte(c.Raw))
	return errors.Is(err, target) || isRefusedForm
}

// WantGuardRecords checks that n refuses the tokens that the guard has retired, ended or consumed, and no others.
func (r *Recording) WantGuardRecords(t testing.TB, name string, n token.Checker, tokens GuardTokens) {
	v := r.Verifier(t, n)
	want := func(what string, verify func(string) (*token.Verified, error), want error, raws ...string) {
		for i, raw := range raws {
			if _, err := verify(raw); !errors.Is(err, want) {
				t.Errorf("%s: %s %d gives %v, want %v", name, what, i, err, want)
			}
		}
	}
	for _, pair := range tokens.Retired {
		want("retired token", v.ForRefresh().Verify, token.ErrReused, pair[0])
		want("successor", v.ForRefresh().Verify, nil, pair[1])
	}
	want("ended access token", v.Verify, token.ErrRevoked, tokens.Ended.Access...)
	want("ended refresh token", v.ForRefresh().Verify, token.ErrRevoked, tokens.Ended.Refresh...)
	want("token of another user", v.Verify, nil, tokens.Alive...)
	for i, claims := range append(tokens.OwnEnded, tokens.OwnUsed...) {
		if _, err := v.VerifiedByApp(guard.DefaultIssuer, claims).Verify(); !IsRefusal(err, token.ErrRevoked, claims) {
			t.Errorf("%s: token %d of the application's own parser gives %v", name, i, err)
		}
	}
}

// WantRetired replays the retired tokens at a guard on node, which ends their sessions. It must run inside InBubble.
func WantRetired(t testing.TB, node guard.Node, tokens GuardTokens) {
	g := newGuard(t, node, false)
	for i, pair := range tokens.Retired {
		if _, err := g.CheckRefresh(t.Context(), pair[0]); !errors.Is(err, token.ErrRevoked) {
			t.Errorf("CheckRefresh of retired token %d returns %v", i, err)
		}
		successor, err := g.CheckRefresh(t.Context(), pair[1])
		if err != nil {
			t.Fatalf("CheckRefresh of successor %d returns %v", i, err)
		}
		if _, err := g.Rotate(t.Context(), pair[0]); !errors.Is(err, token.ErrReused) {
			t.Errorf("a late Rotate of retired token %d returns %v", i, err)
		}
		_, err = g.CheckRefresh(t.Context(), pair[1])
		if hasSession := successor.Token.Session != ""; errors.Is(err, token.ErrRevoked) != hasSession {
			t.Errorf("after the late Rotate, successor %d of session %q gives %v", i, successor.Token.Session, err)
		}
	}
}
