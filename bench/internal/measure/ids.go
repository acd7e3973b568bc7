package measure

import (
	"encoding/binary"
	"unsafe"
)

// These constants describe the generated identifiers.
const (
	IDLen            = 36      // the length of a UUID
	RevokedOneIn     = 128     // one in this many checked identifiers is revoked
	FirstUnrevokedID = 1 << 40 // identifiers from here on are not in the sets at first
)

// Identifier returns the i-th of a series of distinct identifiers.
func Identifier(i uint64) string {
	text := idTemplate
	binary.LittleEndian.PutUint64(text[idOffset:], Scramble(i))
	return string(text[:])
}

var idTemplate = [IDLen]byte([]byte("3f2c9a1e-77d0-4b--------1c6d2e9fb0a4"))

const idOffset = 16 // the position of the eight bytes that vary

// Scramble is a bijection (splitmix64; Steele, Lea and Flood, 2014).
func Scramble(x uint64) uint64 {
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// IDSource generates identifiers to check, a chunk at a time. The identifiers are in the CPU cache, as those of a token
// that was just parsed are. They do not repeat, so the memory that a set must read for them is not in the cache.
type IDSource struct {
	n       uint64 // identifiers 0 to n-1 are revoked
	state   uint64
	IDs     [IDChunk]string
	texts   [IDChunk][IDLen]byte
	Revoked int // the number of revoked identifiers in IDs
}

// IDChunk is the number of identifiers that an IDSource generates at once.
const IDChunk = 256

// NewIDSource returns a source for sets that hold the identifiers 0 to n-1.
func NewIDSource(n int, seed uint64) *IDSource {
	s := &IDSource{n: uint64(n), state: Scramble(seed)}
	for i := range s.texts {
		s.texts[i] = idTemplate
		s.IDs[i] = unsafe.String(&s.texts[i][0], IDLen)
	}
	return s
}

// Next overwrites IDs with the next chunk.
func (s *IDSource) Next() {
	s.Revoked = 0
	for k := range s.texts {
		s.state += 0x9e3779b97f4a7c15
		x := Scramble(s.state)
		i := x | 1<<63
		if x%RevokedOneIn == 0 {
			i = x / RevokedOneIn % s.n
			s.Revoked++
		}
		binary.LittleEndian.PutUint64(s.texts[k][idOffset:], Scramble(i))
	}
}
