package transport

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"slices"

	"rescind/internal/network/seal"
)

// A node that cannot decrypt a path check replies with its fingerprint:
//
//	fingerprintMark 1 | hash of the cluster's name 16 | hash of each key 16
//
// The initiator can thus distinguish a separate cluster, which shares neither the name nor a key, from a node with one
// wrong setting. The reply is not authenticated, so it is no stronger evidence than a refused connection at a fixed
// seed. It discloses little: memberlist sends the name in the clear, and sends ciphertext to anyone who knows the name.
const (
	fingerprintMark = 'F' // An encrypted message starts with 'R'.
	fingerprintPart = 16
)

var (
	errOtherCluster = errors.New("the node belongs to another cluster, with its own name and key")
	errOtherName    = errors.New("the node has this cluster's key, but a different cluster.name " +
		"(in Go: cluster.Config.Cluster)")
)

func fingerprint(r *seal.Ring) []byte {
	cluster, secrets := seal.SecretsOf(r)
	name := sha256.Sum256([]byte(cluster))
	b := append([]byte{fingerprintMark}, name[:fingerprintPart]...)
	for _, secret := range secrets {
		key := seal.DeriveKey(secret[:], "fingerprint of a key")
		b = append(b, key[:fingerprintPart]...)
	}
	return b
}

// compareFingerprint returns errOtherCluster or errOtherName if reply is a fingerprint with another name than r's.
func compareFingerprint(r *seal.Ring, reply []byte) error {
	const keysAt = 1 + fingerprintPart
	if len(reply) <= keysAt || len(reply)%fingerprintPart != 1 || reply[0] != fingerprintMark {
		return nil
	}
	own := fingerprint(r)
	if bytes.HasPrefix(reply, own[:keysAt]) {
		return nil
	}
	for key := range slices.Chunk(own[keysAt:], fingerprintPart) {
		if bytes.Contains(reply[keysAt:], key) {
			return errOtherName
		}
	}
	return errOtherCluster
}
