package filter

import (
	"iter"
	"math/bits"
	"sync/atomic"

	"rescind"
)

// table is the exact store for the records of one shard: a hash table with open addressing and linear probing. A
// record's home slot grows with its digest, so the table is nearly sorted, a rebuild accesses memory sequentially, and
// a scan can start anywhere.
//
// The table is stored as columns. Most records revoke one token or session regardless of its issue time, so their
// IssuedBefore is Ever. A narrow table holds only such records, in 20 bytes each: the shard implies the first byte of
// the digest, and the top byte of the expiry takes its place. A wide table holds any record, in 32 bytes.
//
// A table is at most 7/8 full. A fuller table would save a few bytes per record, but lengthen the probe sequences.
//
// There is one writer at a time, and callers of find need no lock. The writer stores slot.low last. Once low is not 0,
// the slot's digest never changes and its issuedBefore only grows.
type table struct {
	keys []slot

	// Only a narrow table has this column. It has the low 32 bits of the expiry, in milliseconds since narrowFrom.
	expiryLow []uint32

	// Only a wide table has these columns.
	issuedBefore []uint64
	expiresAt    []uint64

	used, limit int // the number of records, and its maximum
	spill       int // slots after the last home slot, so that no search wraps around
}

// slot holds a digest, if it is not empty.
type slot struct {
	// low is Digest.Lo, or 0 in an empty slot. A digest's Lo is never 0, because it includes the scope.
	low uint64

	// high is Digest.Hi shifted left by one byte, which drops the shard's number. In a narrow table, the free low byte
	// has bits 32 to 39 of the expiry.
	high uint64
}

const (
	narrowFrom = rescind.Millis(1_577_836_800_000) // 2020-01-01
	narrowSpan = 1 << 40                           // 34 years

	minSpill = 32
)

// isNarrow reports whether a narrow table can hold r.
func isNarrow(r rescind.Record) bool {
	return r.IssuedBefore == rescind.Ever && r.ExpiresAt >= narrowFrom && r.ExpiresAt < narrowFrom+narrowSpan
}

func newNarrow(n, spill int) table {
	t := newTable(n, spill)
	t.expiryLow = make([]uint32, len(t.keys))
	return t
}

func newWide(n, spill int) table {
	t := newTable(n, spill)
	t.issuedBefore, t.expiresAt = make([]uint64, len(t.keys)), make([]uint64, len(t.keys))
	return t
}

// newTable returns a table for n records. It allocates nothing if n is 0.
func newTable(n, spill int) table {
	if n == 0 {
		return table{}
	}
	t := table{keys: make([]slot, n+n/7+1+spill), limit: n, spill: spill}
	clear(t.keys) // fresh pages that are read before they are written cost two page faults each
	return t
}

// home returns the slot at which the search for a record starts.
func (t *table) home(hi uint64) int {
	i, _ := bits.Mul64(hi<<shardBits, uint64(len(t.keys)-t.spill))
	return int(i)
}

// find returns the slot of d.
func (t *table) find(d rescind.Digest) (int, bool) {
	if len(t.keys) == 0 {
		return 0, false
	}
	for i := t.home(d.Hi); i < len(t.keys); i++ {
		switch atomic.LoadUint64(&t.keys[i].low) {
		case 0:
			return 0, false
		case d.Lo:
			if (atomic.LoadUint64(&t.keys[i].high)^d.Hi<<shardBits)>>shardBits == 0 {
				return i, true
			}
		}
	}
	return 0, false
}

// covers reports whether the record in slot i covers a token issued at
// issuedAt.
func (t *table) covers(i int, issuedAt rescind.Millis) bool {
	return t.expiryLow != nil || issuedAt <= rescind.Millis(atomic.LoadUint64(&t.issuedBefore[i]))
}

// insert adds a record that is not in the table yet and suits the table's width. It returns false if the table is at
// its limit or has no free slot from the record's home slot on.
func (t *table) insert(r rescind.Record) bool {
	if t.used >= t.limit {
		return false
	}
	for i := t.home(r.Digest.Hi); i < len(t.keys); i++ {
		if t.keys[i].low == 0 {
			t.keys[i].high = t.storeTimes(i, r)             // nobody reads it yet
			atomic.StoreUint64(&t.keys[i].low, r.Digest.Lo) // publishes the slot
			t.used++
			return true
		}
	}
	return false
}

// store writes all of r except Digest.Lo into slot i. The record must suit the table's width.
func (t *table) store(i int, r rescind.Record) {
	atomic.StoreUint64(&t.keys[i].high, t.storeTimes(i, r))
}

// storeTimes writes r's times into their columns, and returns the value for slot.high.
func (t *table) storeTimes(i int, r rescind.Record) (high uint64) {
	high = r.Digest.Hi << shardBits
	if t.expiryLow != nil {
		e := uint64(r.ExpiresAt - narrowFrom)
		t.expiryLow[i], high = uint32(e), high|e>>32
	} else {
		t.expiresAt[i] = uint64(r.ExpiresAt)
		atomic.StoreUint64(&t.issuedBefore[i], uint64(r.IssuedBefore))
	}
	return high
}

// record returns the record in slot i, which must not be empty. Only the writer may call it.
func (t *table) record(shard uint64, i int) rescind.Record {
	r := rescind.Record{
		Digest:       rescind.Digest{Hi: shard<<shardShift | t.keys[i].high>>shardBits, Lo: t.keys[i].low},
		IssuedBefore: rescind.Ever,
	}
	if t.expiryLow == nil {
		r.IssuedBefore, r.ExpiresAt = rescind.Millis(t.issuedBefore[i]), rescind.Millis(t.expiresAt[i])
	} else {
		r.ExpiresAt = narrowFrom + rescind.Millis(t.keys[i].high&(1<<shardBits-1)<<32|uint64(t.expiryLow[i]))
	}
	return r
}

// all yields the records, nearly in the order of their digests. Only the
// writer may call it.
func (t *table) all(shard uint64) iter.Seq[rescind.Record] {
	return func(yield func(rescind.Record) bool) {
		for i := range t.keys {
			if t.keys[i].low != 0 && !yield(t.record(shard, i)) {
				return
			}
		}
	}
}

// takes reports whether the table has capacity for n more records. Its last slot must also be free, which guarantees
// that the next insert succeeds.
func (t *table) takes(n int) bool {
	return n == 0 || t.used+n <= t.limit && t.keys[len(t.keys)-1].low == 0
}

// grown returns a copy of t that has capacity for the given number of further records, and whose last slot is free.
// Only the writer may call it.
func (t *table) grown(shard uint64, more int, empty func(n, spill int) table) table {
	for spill := minSpill; ; spill *= 2 {
		if next := empty(capacityFor(shard, t.used+more), spill); t.copyTo(&next) {
			return next
		}
		// The last slots are crowded, by chance or by an attacker who knows the key.
	}
}

// copyTo fills an empty table of the same width, which has no readers yet. It returns false if a record would take the
// last slot.
func (t *table) copyTo(to *table) bool {
	for i, k := range t.keys {
		if k.low == 0 {
			continue
		}
		j := to.home(k.high >> shardBits)
		for to.keys[j].low != 0 {
			j++
		}
		if j == len(to.keys)-1 {
			return false
		}
		to.keys[j] = k
		if t.expiryLow != nil {
			to.expiryLow[j] = t.expiryLow[i]
		} else {
			to.issuedBefore[j], to.expiresAt[j] = t.issuedBefore[i], t.expiresAt[i]
		}
	}
	to.used = t.used
	return true
}

// bytes returns the memory of the table.
func (t *table) bytes() int {
	return 16*len(t.keys) + 4*len(t.expiryLow) + 8*(len(t.issuedBefore)+len(t.expiresAt))
}
