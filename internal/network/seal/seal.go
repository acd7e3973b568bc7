package seal

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"sync/atomic"

	"rescind/internal/base/secret"
	"rescind/internal/network/delivery"
	"rescind/internal/protocol/keys"
)

// An encrypted message has this layout, with sizes in bytes:
//
//	magic 1 | version 1 | salt 16 | counter 8 | ciphertext | tag 16
//
// The tag authenticates the 26-byte header together with the ciphertext. The cluster's name is an input of the key
// derivation. The GCM nonce is four zero bytes followed by the big-endian counter.
const (
	sealMagic   = 'R'
	sealVersion = 1

	saltSize    = 16
	counterAt   = 2 + saltSize
	headerSize  = counterAt + 8
	nonceOffset = 4

	// Overhead is the number of bytes that Seal adds to a message.
	Overhead = headerSize + 16

	// MaxContent is the size in bytes of the largest plaintext. Its encrypted form has delivery.MaxMessage bytes.
	MaxContent = delivery.MaxMessage - Overhead
)

// Open returns one of these errors, possibly wrapped.
var (
	// ErrForeignVersion means that the input is not an encrypted message, or has an unknown version.
	ErrForeignVersion = errors.New("not encrypted, or in a form unknown to this version")

	// ErrTruncated means that the input is too short to be an encrypted message.
	ErrTruncated = errors.New("encrypted message is too short")

	// ErrTooLarge means that the input is longer than delivery.MaxMessage.
	ErrTooLarge = fmt.Errorf("encrypted message is longer than %d bytes", delivery.MaxMessage)

	// ErrForged means that authentication failed. The message was encrypted with another key or for another
	// cluster, or was altered in transit. These causes cannot be distinguished.
	ErrForged = errors.New("encrypted message is not authentic: another key, another cluster, or damaged")
)

// Sealer encrypts and authenticates messages. The package documentation states its guarantees. It is safe for
// concurrent use.
type Sealer struct {
	key     secret.Pointer[[32]byte]
	cluster string

	// The cipher for outgoing messages is derived from this Sealer's salt. No nonce repeats under it, because the
	// counter only increases and each Sealer has a new random salt.
	own     secret.Pointer[cipher.AEAD]
	salt    [saltSize]byte
	counter atomic.Uint64

	known knownSalts
}

// NewSealer returns a Sealer for the named cluster. Sealers with the same key and cluster can decrypt each other's
// messages. NewSealer fails if cluster is empty or longer than 64 bytes.
func NewSealer(key [32]byte, cluster string) (*Sealer, error) {
	if cluster == "" || len(cluster) > delivery.MaxCluster {
		return nil, fmt.Errorf("encrypt for cluster %.64q: its name must have 1 to %d bytes", cluster, delivery.MaxCluster)
	}
	s := &Sealer{key: secret.Hide(&key), own: secret.Hide(new(cipher.AEAD)), cluster: cluster, known: newKnownSalts()}
	rand.Read(s.salt[:]) // Read never returns an error. It crashes the process instead.
	var err error
	if *s.own.Get(), err = s.derive(s.salt); err != nil {
		return nil, err
	}
	return s, nil
}

// derive returns the cipher for messages with the given salt.
func (s *Sealer) derive(salt [saltSize]byte) (cipher.AEAD, error) {
	key, err := hkdf.Key(sha256.New, s.key.Get()[:], salt[:], "rescind seal 1 "+s.cluster, 32)
	if err != nil {
		return nil, fmt.Errorf("derive an encryption key: %w", err)
	}
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, fmt.Errorf("derive an encryption key: %w", err)
	}
	return cipher.NewGCM(block)
}

// Seal encrypts msg into a new slice. If msg is longer than [MaxContent], Seal returns nil, which transports drop
// and count.
func (s *Sealer) Seal(msg []byte) []byte {
	if len(msg) > MaxContent {
		return nil
	}
	out := make([]byte, headerSize, headerSize+len(msg)+16)
	out[0], out[1] = sealMagic, sealVersion
	copy(out[2:], s.salt[:])
	binary.BigEndian.PutUint64(out[counterAt:], s.counter.Add(1))
	var nonce [12]byte
	copy(nonce[nonceOffset:], out[counterAt:headerSize])
	// #nosec G407 -- the nonce is a counter, and the key is this process's own
	return (*s.own.Get()).Seal(out, nonce[:], msg, out[:headerSize])
}

// Open decrypts a message into a new slice. Its error is or wraps [ErrForeignVersion], [ErrTruncated],
// [ErrTooLarge] or [ErrForged]. A message with an unknown salt costs a key derivation of about two microseconds,
// and the derived key is cached only if the message is authentic.
func (s *Sealer) Open(sealed []byte) ([]byte, error) { return s.appendOpen(nil, sealed) }

func (s *Sealer) appendOpen(b, sealed []byte) ([]byte, error) {
	switch {
	case len(sealed) > 0 && sealed[0] != sealMagic, len(sealed) > 1 && sealed[1] != sealVersion:
		return nil, ErrForeignVersion
	case len(sealed) < Overhead:
		return nil, ErrTruncated
	case len(sealed) > delivery.MaxMessage:
		return nil, ErrTooLarge
	}
	salt := [saltSize]byte(sealed[2:counterAt])
	aead, known := s.known.get(salt)
	if !known {
		var err error
		if aead, err = s.derive(salt); err != nil {
			return nil, fmt.Errorf("%w: %w", ErrForged, err)
		}
	}
	var nonce [12]byte
	copy(nonce[nonceOffset:], sealed[counterAt:headerSize])
	msg, err := aead.Open(b, nonce[:], sealed[headerSize:], sealed[:headerSize])
	if err != nil {
		return nil, ErrForged
	}
	if !known {
		s.known.add(salt, aead)
	}
	return msg, nil
}

// DeriveKey derives a key from secret. Different purposes yield independent keys.
func DeriveKey(secret []byte, purpose string) [32]byte { return keys.Derive(secret, purpose) }
