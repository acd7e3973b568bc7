package followguard_test

import (
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/guard"
	"rescind/token"
)

func TestAFollowerAllowsWhatEitherSideAllows(t *testing.T) {
	t.Parallel()
	p := newParent(t, guard.Config{AllowMissing: []string{"sub"}})
	anonymous := sign(t, time.Minute, jwt.MapClaims{"iat": time.Now().Unix()})
	undated := sign(t, time.Hour, jwt.MapClaims{"sub": "ada"})

	for _, open := range bothImports {
		plain := mustOpen(t, open, guard.Config{}, p.follow()...)
		awaitCheck(t, plain, anonymous, nil)
		_, err := plain.Check(t.Context(), undated)
		if refusal, ok := err.(*token.Error); !ok || refusal.Claim != "iat" {
			t.Errorf("an undated token gives %v, want a refusal for iat", err)
		}

		lenient := mustOpen(t, open, guard.Config{AllowMissing: []string{"iat"}}, p.follow()...)
		awaitCheck(t, lenient, anonymous, nil)
		awaitCheck(t, lenient, undated, nil)
	}
}
