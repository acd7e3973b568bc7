package dpop

import (
	"crypto/ed25519"
	"encoding/base64"
	"fmt"
	"net/url"
	"testing"

	"rescind/internal/base/problem"
	"rescind/token/internal/tokentest"
)

func TestProofsWithBothNamesOfEd25519(t *testing.T) {
	public, private, _ := ed25519.GenerateKey(nil)
	_, other, _ := ed25519.GenerateKey(nil)
	knowsTime := func() bool { return true }
	want := Request{Method: "GET", URLs: []*url.URL{{Scheme: "https", Host: "api.example", Path: "/"}}}
	claims := fmt.Sprintf(`{"jti":"a","htm":"GET","htu":"https://api.example/","iat":%d}`, tokentest.Epoch.Unix())

	for _, name := range []string{"EdDSA", "Ed25519"} {
		read := func(key ed25519.PrivateKey, more string) error {
			header := fmt.Sprintf(`{"alg":%q,"typ":"dpop+jwt","jwk":{"kty":"OKP","crv":"Ed25519","x":%q}%s}`,
				name, base64.RawURLEncoding.EncodeToString(public), more)
			_, err := Read([]string{tokentest.Sign(t, name, key, header, claims)}, want, tokentest.Epoch, knowsTime)
			return err
		}
		tokentest.WantError(t, read(private, ""), nil)
		tokentest.WantError(t, read(other, ""), problem.ErrProof)
		tokentest.WantError(t, read(private, `,"crit":["x"],"x":1`), problem.ErrProof)
	}
}
