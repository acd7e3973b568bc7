package token

import (
	"crypto/ed25519"
	"fmt"
	"net/url"
	"testing"
)

var edwardsNames = []string{"EdDSA", "Ed25519"}

func TestBothNamesOfEd25519(t *testing.T) {
	public, private, _ := ed25519.GenerateKey(nil)
	for _, allowed := range edwardsNames {
		for _, ofKey := range edwardsNames {
			keys := fmt.Appendf(nil, `{"keys":[{"kty":"OKP","crv":"Ed25519","alg":%q,"x":%q}]}`, ofKey, b64(public))
			v := newVerifier(t, nil, nil, jwksIssuer(keys, allowed))

			for _, ofToken := range edwardsNames {
				if _, err := v.Verify(sign(t, ofToken, private, `{"alg":"`+ofToken+`"}`, payload(""))); err != nil {
					t.Errorf("the settings say %s, the key %s, and the token %s: %v", allowed, ofKey, ofToken, err)
				}
			}
		}
	}
}

func TestProofsWithBothNamesOfEd25519(t *testing.T) {
	public, private, _ := ed25519.GenerateKey(nil)
	_, other, _ := ed25519.GenerateKey(nil)
	v := newVerifier(t, nil, nil, hsIssuer())
	want := expectedProof{method: "GET", urls: []*url.URL{{Scheme: "https", Host: "api.example", Path: "/"}}}
	claims := fmt.Sprintf(`{"jti":"a","htm":"GET","htu":"https://api.example/","iat":%d}`, v.config.Now().Unix())

	for _, name := range edwardsNames {
		read := func(key ed25519.PrivateKey, more string) error {
			header := fmt.Sprintf(`{"alg":%q,"typ":"dpop+jwt","jwk":{"kty":"OKP","crv":"Ed25519","x":%q}%s}`,
				name, b64(public), more)
			_, err := v.readProof([]string{sign(t, name, key, header, claims)}, want)
			return err
		}
		wantError(t, read(private, ""), nil)
		wantError(t, read(other, ""), ErrProof)
		wantError(t, read(private, `,"crit":["x"],"x":1`), ErrProof)
	}
}
