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

// tally is what is counted of the records of one shard.
type tally struct {
	sums    sums
	total   ranges.Sum     // of sums
	soonest rescind.Millis // no record expires earlier
}

func newTally() tally { return tally{sums: sums{}, soonest: rescind.Ever} }

func (t *tally) add(p *prf, r rescind.Record) {
	b, sum := ranges.BucketOf(r.ExpiresAt), p.sumOf(r)
	t.sums[b], t.total, t.soonest = t.sums[b].Plus(sum), t.total.Plus(sum), min(t.soonest, r.ExpiresAt)
}

func (t *tally) remove(p *prf, r rescind.Record) {
	b, sum := ranges.BucketOf(r.ExpiresAt), p.sumOf(r)
	t.total = t.total.Minus(sum)
	if left := t.sums[b].Minus(sum); left.Count > 0 {
		t.sums[b] = left
	} else {
		delete(t.sums, b)
	}
}

// ShardSums returns, by the first byte of their digests, 64 bits of the sum of the records that
// expire in bucket from or later. It reads no record, and only the buckets before from.
func (s *Set) ShardSums(from ranges.Bucket) (all [numShards]uint64) {
	for shard := range all {
		w := &s.writers[shard]
		w.mu.Lock()
		all[shard] = w.total.Lo
		early := ranges.Range{From: ranges.Bound{Bucket: ranges.BucketOf(w.soonest)}, To: ranges.Bound{Bucket: from}}
		for b, sum := range w.sums.within(early) {
			if b < from {
				all[shard] -= sum.Lo
			}
		}
		w.mu.Unlock()
	}
	return all
}
