package filter

import (
	"encoding/binary"
	"unsafe"

	"rescind"
	"rescind/internal/layout"
	"rescind/internal/ranges"
)

// sumOf returns the sum of one record. A set keeps its sums incrementally: they
// follow each record that comes or goes.
func (p *prf) sumOf(r rescind.Record) ranges.Sum {
	var b [layout.RecordSize]byte
	binary.LittleEndian.PutUint64(b[0:], r.Digest.Hi)
	binary.LittleEndian.PutUint64(b[8:], r.Digest.Lo)
	binary.LittleEndian.PutUint64(b[16:], uint64(r.IssuedBefore))
	binary.LittleEndian.PutUint64(b[24:], uint64(r.ExpiresAt))
	hash := p.one(&p.start, unsafe.String(&b[0], len(b)))
	return ranges.Sum{Hi: hash.hi, Lo: hash.lo, Count: 1}
}

// sums holds the sum of each bucket of one shard that is not empty.
type sums map[ranges.Bucket]ranges.Sum

func (s sums) add(p *prf, r rescind.Record) {
	b := ranges.BucketOf(r.ExpiresAt)
	s[b] = s[b].Plus(p.sumOf(r))
}

func (s sums) remove(p *prf, r rescind.Record) {
	b := ranges.BucketOf(r.ExpiresAt)
	if left := s[b].Minus(p.sumOf(r)); left.Count > 0 {
		s[b] = left
	} else {
		delete(s, b)
	}
}
