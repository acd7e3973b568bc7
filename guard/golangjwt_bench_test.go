//go:build unix

package guard_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"net/http"
	"testing"

	"github.com/golang-jwt/jwt/v5"

	"rescind/guard"
)

// BenchmarkParseWithClaims compares the method with the function of golang-jwt that it replaces, for known tokens that
// are signed with a secret.
func BenchmarkParseWithClaims(b *testing.B) {
	tokens := make([]string, 1000)
	for i := range tokens {
		tokens[i] = mint(claims{"sub": fmt.Sprint("user-", i), "sid": rand.Text()})
	}
	g := benchGuard(b, guard.Config{Secret: secret})
	key := func(*jwt.Token) (any, error) { return secret, nil }

	ours := func(_ http.ResponseWriter, r *http.Request) {
		must(g.ParseWithClaims(context.Background(), r.Header["Authorization"][0], new(registeredClaims)))
	}
	theirs := func(_ http.ResponseWriter, r *http.Request) {
		must(jwt.ParseWithClaims(r.Header["Authorization"][0], new(registeredClaims), key))
	}
	compare(b, http.HandlerFunc(ours), http.HandlerFunc(theirs), tokens)
}
