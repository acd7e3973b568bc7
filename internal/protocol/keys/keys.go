// Package keys derives one key for each purpose from a cluster's secret, so that no two uses share a key and no key
// reveals the secret. It also decodes secrets in the forms in which operators and applications store them.
package keys

import (
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"strings"
)

// Derive returns the key for one purpose, by HKDF-SHA256. secret must be as hard to
// guess as a key: nothing here stretches a password.
func Derive(secret []byte, purpose string) [32]byte {
	key, err := hkdf.Key(sha256.New, secret, nil, "rescind key 1 "+purpose, 32)
	if err != nil { // a length beyond HKDF's, or FIPS mode and a secret below 14 bytes
		panic("keys: derive a key: " + err.Error())
	}
	return [32]byte(key)
}

// OfDigests derives the key of a cluster's digests from the first secret of RingOf(key). The
// number in the label changes whenever package filter changes how it computes digests.
func OfDigests(key []byte, cluster string) [32]byte {
	return Derive(RingOf(key).Secrets[0], "digest 4 of "+cluster)
}

// OfLegacyDigests is OfDigests as release 0.1 derived it: see package recordfmt.
func OfLegacyDigests(key []byte, cluster string) [32]byte {
	return Derive(RingOf(key).Secrets[0], "digest 3 of "+cluster)
}

// Check returns a value that identifies the key of a cluster's digests without revealing it.
// Stored records carry it, because their digests mean nothing under another key.
func Check(digestKey [32]byte) [16]byte {
	sum := sha256.Sum256(digestKey[:])
	return [16]byte(sum[:16])
}

// Secret returns key or, if there is none, a publicly known secret. Traffic under that secret must not leave loopback.
func Secret(key []byte) []byte {
	if len(key) > 0 {
		return key
	}
	known := sha256.Sum256([]byte("rescind without a key, on loopback only"))
	return known[:]
}

// Decode reads a secret as key files hold it: 32 bytes in hex, or in base64 of either alphabet, padded or not.
func Decode(text string) (key []byte, ok bool) {
	if key, err := hex.DecodeString(strings.TrimSpace(text)); err == nil && len(key) == 32 {
		return key, true
	}
	standard := strings.NewReplacer("-", "+", "_", "/").Replace(strings.TrimSpace(text))
	key, err := base64.RawStdEncoding.Strict().DecodeString(strings.TrimSuffix(standard, "="))
	return key, err == nil && len(key) == 32
}
