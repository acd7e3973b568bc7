package jwks

import (
	"bytes"
	"crypto/ed25519"
	"errors"

	"filippo.io/edwards25519"
)

// checkEd25519 refuses a key that is not the canonical encoding of a point (RFC 8032 section 5.1.3). It also refuses
// the eight points of small order, for which one signature can be valid for any message. crypto/ed25519 would accept
// them as keys.
func checkEd25519(k ed25519.PublicKey) error {
	p, err := new(edwards25519.Point).SetBytes(k) // also accepts non-canonical encodings
	if err != nil || !bytes.Equal(p.Bytes(), k) {
		return errors.New("the Ed25519 key is not a point on the curve")
	}
	if p.MultByCofactor(p).Equal(edwards25519.NewIdentityPoint()) == 1 {
		return errors.New("the Ed25519 key is a point of small order, under which anybody can sign")
	}
	return nil
}
