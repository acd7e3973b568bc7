package filter

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/binary"
)

// prf is a keyed pseudo-random function of a start, which is 16 bytes, and a
// string of any length: PMAC over AES-128 (Black and Rogaway, "A Block-Cipher
// Mode of Operation for Parallelizable Message Authentication", 2002; with the
// offsets of Rogaway, "Efficient Instantiations of Tweakable Blockciphers",
// 2004).
//
// A string is cut into blocks of 16 bytes. All but the last are xored with an
// offset, which is doubled in GF(2^128) from block to block, and encrypted. The
// start, what this gave, the last block and a tail for its length are xored and
// encrypted once more. However long the string, only two encryptions wait for
// each other.
//
// It departs from PMAC in that sums begin with a start; that the last block of a string of more than 16 bytes is its
// last 16, overlapping the one before, and that a shorter string is spread over a block without padding ([lastBlock]);
// and that each length has a secret tail of its own, where PMAC has two that derive from the offset. The proof is
// PMAC's and needs three things, which stay. Two inputs of the cipher are equal only by chance, of 2^-128 a pair: they
// differ by a secret, uniform offset, tail, start or output, or are different blocks at the same place. The encoding is
// injective: the tail determines the length of the last block, and with that length and the number of blocks, the
// blocks determine the string. And starts are secret, either a key or an output of the function for another string. So
// with s blocks hashed in all, an attacker's advantage in distinguishing it from a random function is at most about s^2
// / 2^127, plus the advantage against AES-128 as a pseudo-random permutation.
//
// No cryptographer has reviewed this variant. Stored digests depend on it, so it must not change.
type prf struct {
	aes    cipher.Block
	offset uint128     // of the first block
	tails  [17]uint128 // by the length of the last block; the first is the empty string's
	start  uint128     // where an issuer's hash starts
}

// uint128 is a block, in the byte order of the string.
type uint128 struct{ hi, lo uint64 } // its first and last 8 bytes, little-endian

// newPRF returns the function of a key. All it needs is derived by HKDF.
func newPRF(key [16]byte) *prf {
	const secrets = 1 + 1 + 1 + 17
	derived, err := hkdf.Expand(sha256.New, key[:], "rescind filter: AES key, start, offset, tails", secrets*aes.BlockSize)
	if err != nil {
		panic("filter: " + err.Error()) // only for more than 255 hashes
	}
	next := func() (secret *[aes.BlockSize]byte) {
		secret, derived = (*[aes.BlockSize]byte)(derived), derived[aes.BlockSize:]
		return secret
	}
	p := new(prf)
	p.aes, _ = aes.NewCipher(next()[:]) // fails only for a key of another length
	p.start, p.offset = blockOf(next()), blockOf(next())
	for i := range p.tails {
		p.tails[i] = blockOf(next())
	}
	return p
}

// one returns the function of start and s.
func (p *prf) one(start *uint128, s string) uint128 {
	var h [1]uint128
	p.hash(start, []string{s}, h[:])
	return h[0]
}

// hash stores the function of start and list[i] in hashes[i]. The two slices have the same length.
func (p *prf) hash(start *uint128, list []string, hashes []uint128) {
	b := takeBatch()
	for i, s := range list {
		hashes[i] = start.xor(lastBlock(s))
		for offset := p.offset; len(s) > aes.BlockSize; offset = offset.double() {
			b.add(firstBlock(s).xor(offset), i)
			if b.isFull() {
				b.flush(p.aes, hashes)
			}
			s = s[aes.BlockSize:]
		}
		hashes[i] = hashes[i].xor(p.tails[len(s)])
	}
	b.flush(p.aes, hashes)

	for i, sum := range hashes {
		hashes[i] = uint128{}
		b.add(sum, i)
		if b.isFull() {
			b.flush(p.aes, hashes)
		}
	}
	b.flush(p.aes, hashes)
	b.release()
}

// firstBlock returns the first 16 bytes of s, which has at least as many.
func firstBlock(s string) uint128 {
	return uint128{binary.LittleEndian.Uint64([]byte(s[:8])), binary.LittleEndian.Uint64([]byte(s[8:16]))}
}

// lastBlock returns the last 16 bytes of s, or all of a shorter s: its first
// and last 8 bytes, 4 bytes, or first, middle and last byte.
func lastBlock(s string) uint128 {
	le := binary.LittleEndian
	switch n := len(s); {
	case n >= 8:
		return uint128{le.Uint64([]byte(s[max(n-16, 0):])), le.Uint64([]byte(s[n-8:]))}
	case n >= 4:
		return uint128{hi: uint64(le.Uint32([]byte(s))) | uint64(le.Uint32([]byte(s[n-4:])))<<32}
	case n >= 1:
		return uint128{hi: uint64(s[0]) | uint64(s[n/2])<<8 | uint64(s[n-1])<<16}
	}
	return uint128{}
}

func blockOf(b *[16]byte) uint128 {
	return uint128{binary.LittleEndian.Uint64(b[:8]), binary.LittleEndian.Uint64(b[8:])}
}

func (b uint128) xor(c uint128) uint128 { return uint128{b.hi ^ c.hi, b.lo ^ c.lo} }

// double multiplies by x in GF(2^128) modulo x^128 + x^7 + x^2 + x + 1, in the
// bit order of XTS (IEEE 1619).
func (b uint128) double() uint128 {
	return uint128{b.hi<<1 ^ 0x87*(b.lo>>63), b.lo<<1 | b.hi>>63}
}
