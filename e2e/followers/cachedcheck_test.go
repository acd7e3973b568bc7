package followers_test

import (
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind"
	"rescind/cluster"
	"rescind/cluster/drivers"
	"rescind/internal/testing/fixtures"
	"rescind/token"
)

// BenchmarkCachedCheck checks a cached token at a member that holds revocations of tokens, sessions and subjects.
func BenchmarkCachedCheck(b *testing.B) {
	const name, old = "https://login.example", "https://old.example"
	for _, c := range []struct {
		name, iss string
		aliases   []string
		revokedAt []string // the issuer names that have revocations
	}{
		{"no aliases", name, nil, []string{name}},
		{"aliases", name, []string{old, "https://other.example"}, []string{name}},
		{"iss is an alias", old, []string{old}, []string{name}},
		{"iss is below an alias", name + "/api/login", []string{name + "/*"}, []string{name}},
		{"renamed, old iss", old, []string{old}, []string{name, old}},
		{"renamed, new iss", name, []string{old}, []string{name, old}},
	} {
		b.Run(c.name, func(b *testing.B) {
			check := func(err error) {
				if err != nil {
					b.Fatal(err)
				}
			}
			secret, log := []byte("q7Vn2xLp9ZcR4tYw8KdHs3BmJf6GaE1uXo5NiC0eTzWb"), slog.New(slog.DiscardHandler)
			node, err := cluster.Open(b.Context(), cluster.Config{
				Drivers: drivers.All,
				DataDir: b.TempDir(), Logger: log,
				EmptyUntil: fixtures.EmptyUntil(),
			})
			check(err)
			defer node.Close()
			for _, issuer := range c.revokedAt {
				for i := range 30 {
					key := rescind.Key{Scope: rescind.Scopes()[i%3], Issuer: issuer, ID: fmt.Sprint(i)}
					_, err := node.Revoke(b.Context(), rescind.Revocation{Key: key}, rescind.AckLocal)
					check(err)
				}
			}
			v, err := token.NewVerifier(b.Context(), token.VerifierConfig{
				Checker: node, Logger: log, Issuers: []token.TrustedIssuer{{
					Issuer: name, IssuerAliases: c.aliases, Algorithms: []string{"HS256"}, HS256Secret: secret,
				}},
			})
			check(err)
			defer v.Close()
			raw, err := jwt.NewWithClaims(jwt.SigningMethodHS256, jwt.MapClaims{
				"iss": c.iss, "jti": "0123456789abcdef", "sid": "fedcba9876543210", "sub": "ada",
				"iat": time.Now().Unix(), "exp": time.Now().Add(time.Hour).Unix(),
			}).SignedString(secret)
			check(err)
			b.ReportAllocs()
			for b.Loop() {
				_, err := v.Verify(raw)
				check(err)
			}
		})
	}
}
