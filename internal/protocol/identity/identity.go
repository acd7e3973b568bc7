// Package identity identifies a data directory by an Ed25519 key. The key is created with the directory and never
// leaves it. A node signs its statements about itself with this key.
//
// This package is not for applications, which use [rescind/guard].
//
// The node's origin is the first 64 bits of a hash of the public key. Finding a key for one of n known origins takes
// about 2^64/n attempts.
package identity

import (
	"crypto/ecdh"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"

	"rescind/internal/base/secret"
)

// Sizes in bytes.
const (
	SeedSize   = ed25519.SeedSize
	PublicSize = ed25519.PublicKeySize
	SigSize    = ed25519.SignatureSize
)

// Key is a data directory's signing key. The zero value means no key.
type Key struct {
	private secret.Pointer[ed25519.PrivateKey]
	x25519  secret.Pointer[ecdh.PrivateKey] // This is the same key for Shared.
	public  [PublicSize]byte
	origin  uint64
}

// New makes a key.
func New() Key {
	for {
		var seed [SeedSize]byte
		rand.Read(seed[:]) // never fails
		if k := Of(seed); k.origin != 0 {
			return k
		}
	}
}

// Of returns the key that is made from a seed.
func Of(seed [SeedSize]byte) Key {
	k := Key{private: secret.Hide(new(ed25519.NewKeyFromSeed(seed[:]))), x25519: secret.Hide(x25519Of(seed))}
	k.public = [PublicSize]byte(k.private.Get().Public().(ed25519.PublicKey))
	k.origin = OriginOf(k.public)
	return k
}

// IsZero reports whether k is not a key.
func (k Key) IsZero() bool { return k.private.Get() == nil }

// Seed returns what Of makes k from. It is secret.
func (k Key) Seed() [SeedSize]byte { return [SeedSize]byte(k.private.Get().Seed()) }

// Public returns the public key.
func (k Key) Public() [PublicSize]byte { return k.public }

// Origin returns the origin that k speaks for, never 0.
func (k Key) Origin() uint64 { return k.origin }

// Sign signs a message.
func (k Key) Sign(msg []byte) [SigSize]byte {
	return [SigSize]byte(ed25519.Sign(*k.private.Get(), msg))
}

// OriginOf returns the origin of a public key.
func OriginOf(public [PublicSize]byte) uint64 {
	h := sha256.New()
	h.Write([]byte("rescind origin"))
	h.Write(public[:])
	return binary.BigEndian.Uint64(h.Sum(nil))
}

// Verify reports whether the owner of a public key has signed a message.
func Verify(public [PublicSize]byte, msg []byte, sig [SigSize]byte) bool {
	return ed25519.Verify(public[:], msg, sig[:])
}
