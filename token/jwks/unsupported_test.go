package jwks

import (
	"crypto/ecdh"
	"crypto/rand"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"strings"
	"testing"
)

// A well-formed key on another curve is unsupported. To call it malformed would send its owner looking for damage.
func TestOtherCurvesAreUnsupported(t *testing.T) {
	key, err := ecdh.X25519().GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	expect := func(what, curve string, err error) {
		t.Helper()
		if err == nil || !strings.Contains(err.Error(), curve+" is not supported") {
			t.Errorf("%s on %s: %v", what, curve, err)
		}
	}
	encode := base64.RawURLEncoding.EncodeToString
	for curve, kty := range map[string]string{"X25519": typeOKP, "X448": typeOKP, "Ed448": typeOKP, "secp256k1": typeEC} {
		m := JWK{Type: kty, Curve: curve, X: encode(key.PublicKey().Bytes()), D: encode(key.Bytes())}
		_, err := m.Private()
		expect("a private key", curve, err)
		_, err = m.publicKey()
		expect("a public key", curve, err)
		_, err = Parse(fmt.Appendf(nil, `{"kty":%q,"crv":%q,"x":%q}`, kty, curve, m.X))
		expect("a key set", curve, err)
	}
	der, err := x509.MarshalPKIXPublicKey(key.PublicKey())
	if err != nil {
		t.Fatal(err)
	}
	_, err = ParsePEM(pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: der}))
	expect("a PEM file", "X25519", err)
}
