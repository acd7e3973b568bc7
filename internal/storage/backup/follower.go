package backup

import (
	"bufio"
	"crypto/aes"
	"crypto/cipher"
	"fmt"
	"io"
)

// NewFollowerWriter is NewWriter for a follower, which lacks the cluster's key. The file has
// its own version number, and opens with FollowerSealer(key).
func NewFollowerWriter(w io.Writer, key [32]byte, o Options) (*Writer, error) {
	sealer, err := FollowerSealer(key)
	if err != nil {
		return nil, err
	}
	return newWriter(w, followerVersion, sealer, o)
}

// IsFromFollower reports whether in starts with the header of a follower's backup. It consumes
// nothing. The header is not authenticated, but it selects the only key that can open the frames.
func IsFromFollower(in *bufio.Reader) bool {
	head, _ := in.Peek(len(magic) + 1) // Read reports a short file
	if len(head) <= len(magic) {
		return false
	}
	return head[len(magic)] == followerVersion || head[len(magic)] == followerVersion+legacyStep
}

// FollowerSealer returns the Sealer of followers' backups: AES-256-GCM with a random nonce
// in front of each frame.
func FollowerSealer(key [32]byte) (Sealer, error) {
	block, err := aes.NewCipher(key[:])
	if err != nil {
		return nil, fmt.Errorf("prepare the encryption of the backup: %w", err)
	}
	aead, err := cipher.NewGCMWithRandomNonce(block)
	if err != nil {
		return nil, fmt.Errorf("prepare the encryption of the backup: %w", err)
	}
	return gcmSealer{aead}, nil
}

type gcmSealer struct{ aead cipher.AEAD }

// Seal implements Sealer.
func (s gcmSealer) Seal(plain []byte) []byte {
	return s.aead.Seal(nil, nil, plain, nil) // #nosec G407 -- the AEAD generates the nonce
}

// Open implements Sealer.
func (s gcmSealer) Open(sealed []byte) ([]byte, error) { return s.aead.Open(nil, nil, sealed, nil) }
