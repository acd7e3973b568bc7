package token

import (
	"crypto/ed25519"
	"fmt"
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
