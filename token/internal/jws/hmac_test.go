package jws

import (
	"strings"
	"testing"

	"rescind/token/internal/tokentest"
	"rescind/token/jwks"
)

func TestPooledHMACAgreesWithGolangJWT(t *testing.T) {
	keys := []*jwks.Key{{Public: &tokentest.ECKey().PublicKey}, {Public: []byte("a")}, {Public: []byte("b")}}
	var pool MACPool
	for _, secret := range []string{"a", "b", "unknown", "", "a"} {
		for _, signedWith := range []string{"HS256", "HS384", "HS512"} {
			input := strings.Repeat(secret, 20)
			whole := must(jwks.Algorithms[signedWith].Method.Sign(input, []byte(secret)))
			for _, signature := range [][]byte{whole, whole[:16], nil, append(whole, 0)} {
				c := Compact{SigningInput: input, Signature: signature}
				for name, alg := range jwks.Algorithms {
					if got, want := pool.Signer(c, alg, keys), c.Signer(alg, keys); got != want {
						t.Errorf("%s with secret %q, checked as %s: key %v, want %v", signedWith, secret, name, got, want)
					}
				}
			}
		}
	}
}
