package recorded

import (
	"errors"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/guard"
	"rescind/token"
)

// RaisedLifetime is the lifetime of the lists that .ci/recorder/creation.go describes, after their raise.
const RaisedLifetime = time.Hour

// WantHistory checks that n enforces the start time and the raise of the list in a store, such as "data". n must have
// the lifetime RaisedLifetime. name stands for n in messages.
func (r *Recording) WantHistory(t testing.TB, name string, n token.Checker, store string) {
	var history struct{ Start, BeforeRaise, AfterRaise time.Time }
	r.Decode(t, "creation/"+store+".json", &history)
	v, err := token.NewVerifier(t.Context(), token.VerifierConfig{
		Checker: n, MaxLifetime: RaisedLifetime, Now: r.Now, Logger: quiet,
		Issuers: []token.TrustedIssuer{{Issuer: guard.DefaultIssuer, HS256Secret: Secret, Algorithms: []string{"HS256"}}},
	})
	check(t, err)
	defer v.Close()

	verify := func(issuedAt time.Time, lifetime time.Duration) error {
		claims := jwt.MapClaims{
			"iss": guard.DefaultIssuer, "sub": "alice", "jti": "an identifier", "iat": issuedAt.Unix(),
			"exp": issuedAt.Add(lifetime).Unix(),
		}
		raw, err := jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString(Secret)
		check(t, err)
		_, err = v.Verify(raw)
		return err
	}
	if err := verify(history.Start.Add(-time.Second), Lifetime); !errors.Is(err, token.ErrPredated) {
		t.Errorf("%s: a token from before the list gets %v", name, err)
	}
	if err := verify(history.Start, Lifetime); err != nil {
		t.Errorf("%s: a short token from the start of the list gets %v", name, err)
	}
	if err := verify(history.BeforeRaise, RaisedLifetime); err == nil {
		t.Errorf("%s: a long token from before the raise passes", name)
	}
	if err := verify(history.AfterRaise, RaisedLifetime); err != nil {
		t.Errorf("%s: a long token from after the raise gets %v", name, err)
	}
}
