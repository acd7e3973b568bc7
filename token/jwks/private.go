package jwks

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/rsa"
)

// HalvesMatch reports whether the private and public parts of a key belong together. go-jose does not check this,
// and a mismatched key would sign tokens that fail verification.
func HalvesMatch(private crypto.PrivateKey) bool {
	switch k := private.(type) {
	case *ecdsa.PrivateKey:
		b, err := k.Bytes()
		if err != nil {
			return false
		}
		own, err := ecdsa.ParseRawPrivateKey(k.Curve, b)
		return err == nil && own.PublicKey.Equal(&k.PublicKey)
	case ed25519.PrivateKey:
		return ed25519.NewKeyFromSeed(k.Seed()).Equal(k)
	case *rsa.PrivateKey:
		return k.Validate() == nil
	}
	return false
}
