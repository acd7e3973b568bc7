package keys

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
)

// maxFingerprints is how many fingerprints of 16 bits fit into Fingerprints.
const maxFingerprints = 4

// Fingerprints identifies up to four secrets that verify tokens, each by 16 bits of a MAC under the cluster key. It is
// never shown. The value 0 says nothing about the secrets.
type Fingerprints uint64

// FingerprintsOf returns the fingerprints of secrets. With too many secrets it returns 0, which causes no false alarm.
func FingerprintsOf(secrets [][]byte, clusterKey []byte, cluster string) (all Fingerprints) {
	if len(secrets) > maxFingerprints {
		return 0
	}
	key := Derive(RingOf(clusterKey).Secrets[0], "token secrets of "+cluster) // Key rotations keep Secrets[0].
	for _, secret := range secrets {
		mac := hmac.New(sha256.New, key[:])
		mac.Write(secret)
		all = all<<16 | Fingerprints(max(1, binary.BigEndian.Uint16(mac.Sum(nil))))
	}
	return all
}

// ShareNothing reports whether both values hold fingerprints, and have none in common.
func (f Fingerprints) ShareNothing(other Fingerprints) bool {
	for a := f; a != 0; a >>= 16 {
		for b := other; b != 0; b >>= 16 {
			if uint16(a) == uint16(b) {
				return false
			}
		}
	}
	return f != 0 && other != 0
}

// Overlap reports whether the values have a fingerprint in common.
func (f Fingerprints) Overlap(other Fingerprints) bool {
	return f != 0 && other != 0 && !f.ShareNothing(other)
}
