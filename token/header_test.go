package token

import (
	"testing"

	"rescind/token/internal/jws"
)

// The names are those of SecurityAlgorithms.cs in AzureAD/azure-activedirectory-identitymodel-extensions-for-dotnet.
// JsonWebTokenHandler writes them into alg unchanged.
func TestXMLNamesOfPublicKeyAlgorithms(t *testing.T) {
	keys := jwksOf(jwk(&testRSAKey().PublicKey, "r", nil), jwk(&testECKey().PublicKey, "e", nil))
	for name, c := range map[string]struct {
		alg string
		key any
	}{
		"http://www.w3.org/2001/04/xmldsig-more#rsa-sha256":      {"RS256", testRSAKey()},
		"http://www.w3.org/2001/04/xmldsig-more#rsa-sha512":      {"RS512", testRSAKey()},
		"http://www.w3.org/2007/05/xmldsig-more#sha384-rsa-MGF1": {"PS384", testRSAKey()},
		"http://www.w3.org/2001/04/xmldsig-more#ecdsa-sha256":    {"ES256", testECKey()},
	} {
		header := `{"alg":"` + name + `"}`
		errXMLAlgorithm := must(jws.ParseHeader([]byte(header), defaultMaxDepth)).NonStandard
		raw, issuer := sign(t, c.alg, c.key, header, payload("")), jwksIssuer(keys, c.alg)
		_, err := newVerifier(t, nil, nil, issuer).Verify(raw)
		if err == nil || err != errXMLAlgorithm {
			t.Errorf("%s by default: %v", name, err)
		}
		issuer.LenientClaims = true
		if got, err := newVerifier(t, nil, nil, issuer).Verify(raw); err != nil || got.Algorithm != c.alg {
			t.Errorf("%s with lenient-claims: %v", name, err)
		}
		issuer.Algorithms = []string{"RS384"}
		_, err = newVerifier(t, nil, nil, issuer).Verify(raw)
		wantError(t, err, ErrAlgorithm)
	}
}
