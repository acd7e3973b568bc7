package wire

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/binary"

	"rescind/internal/protocol/identity"
)

// A member must not be able to send an acknowledgement or a batch in another member's name. A forged acknowledgement
// would count at once, and a forged batch would permanently bind sequence numbers to the wrong records. These messages
// are too frequent to sign. They carry a MAC instead, under a key that each pair of members derives from their identity
// keys. A message to one member has one MAC, and a Batch has one shorter MAC for each member. The cost is one SHA-256
// hash for each message and one AES block for each receiver.

const (
	// MACSize is the length in bytes of the MAC of a Tagged body.
	MACSize = aes.BlockSize

	// BatchMACSize is the length in bytes of each MAC of a Batch.
	BatchMACSize = MACSize / 2

	// MaxBatchMACs is the number of MACs that fit in a datagram together with a few records.
	MaxBatchMACs = 96
)

// Authenticated is a body that carries MACs: a *Batch or a Tagged body.
type Authenticated interface {
	Body

	// appendMACInput appends the wire form of the body without its MACs.
	appendMACInput(b []byte) []byte
}

// Tagged is a body that is sent to one member and carries one MAC: *Ack, *RangeReply or *StateReply.
type Tagged interface {
	Authenticated
	tag() *[MACSize]byte
}

// Hash is the truncated SHA-256 hash of a message. Each MAC of the message is computed from this hash.
type Hash [MACSize]byte

// Hasher computes hashes in a buffer that it reuses. The zero value is ready for use.
// A Hasher is not safe for concurrent use.
type Hasher struct{ buf []byte }

// Sum hashes the sender, its epoch and the body. The hash need not cover the receiver, because each pair of members has
// its own MACKey.
func (h *Hasher) Sum(from Origin, epoch uint64, b Authenticated) Hash {
	header := binary.BigEndian.AppendUint64(append(h.buf[:0], b.kind()), uint64(from))
	h.buf = b.appendMACInput(binary.BigEndian.AppendUint64(header, epoch))
	sum := sha256.Sum256(h.buf)
	return Hash(sum[:])
}

// MACKey is the key that two members share. It is not safe for concurrent use.
type MACKey struct {
	cipher cipher.Block
	buf    [MACSize]byte // A local array would escape to the heap on every call.
}

// NewMACKey derives the key that this node shares with a peer, from this node's private key and the peer's public key.
// It returns nil if the public key is invalid, which cannot happen for a key that has signed a message.
func NewMACKey(own identity.Key, public [identity.PublicSize]byte) *MACKey {
	secret, err := own.Shared(public)
	if err != nil {
		return nil
	}
	key := sha256.Sum256(append([]byte("rescind codes"), secret...))
	block, _ := aes.NewCipher(key[:]) // NewCipher accepts every key of 32 bytes.
	return &MACKey{cipher: block}
}

// mac returns the MAC of h. The result is valid until the next call.
func (k *MACKey) mac(h Hash) []byte {
	k.buf = h
	k.cipher.Encrypt(k.buf[:], k.buf[:])
	return k.buf[:]
}

// Add stores the MAC of h in b.
func (k *MACKey) Add(h Hash, b Tagged) { copy(b.tag()[:], k.mac(h)) }

// Verify reports whether b carries the MAC of h.
func (k *MACKey) Verify(h Hash, b Tagged) bool {
	return subtle.ConstantTimeCompare(k.mac(h), b.tag()[:]) == 1
}

// BatchMAC returns the shortened MAC of h for Batch.MACs.
func (k *MACKey) BatchMAC(h Hash) uint64 { return binary.BigEndian.Uint64(k.mac(h)) }
