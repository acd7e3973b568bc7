package filter

import (
	"math"
	"math/bits"
	"sync/atomic"

	"github.com/bits-and-blooms/bloom/v3"
)

const (
	// bitsPerRecord is the size of a Bloom filter for each record that the shard's tables have capacity for.
	bitsPerRecord = 16

	// probes is the number of bits that a record sets. More probes would give fewer false positives, but would set more
	// bits. An absent identifier would then pass the first probe more often, and each pass costs a mispredicted branch.
	probes = 2

	// blockBits is the size of a cache line. All bits of a record lie in one block.
	blockBits = 512

	// A filter is copied once its recent records reach 1/recentShare of its capacity, or minRecent if that is
	// more. An addition therefore pays for copying recentShare*bitsPerRecord bits, whatever the set's size.
	recentShare = 128
	minRecent   = 4
)

// shardFilter rules out most digests that a shard does not hold. It is a blocked Bloom filter (Putze, Sanders and
// Singler, "Cache-, Hash- and Space-Efficient Bloom Filters", 2007): this package chooses bit positions within one
// cache line, and the library stores and tests the bits.
//
// The library's filter must not be read and written concurrently, so this package never changes a published one. Later
// records are marked in a small atomic bitmap, until the writer publishes a copy that includes them.
//
// The methods take a digest or the hash of an identifier. They ignore the bits that a digest uses for its scope and
// issuer, so a hash, its digest and the digests of a subject's decisions all select the same bits.
type shardFilter struct {
	// settled holds the records that the shard had when the filter was published. It is stored by value to save
	// checks a dependent load.
	settled bloom.BloomFilter

	// recent is the bitmap of the records that were added since. It has one word for each record that may be added
	// before the next copy. Each record sets two bits in one word, and bits are never cleared.
	recent []atomic.Uint64

	ones int // the number of bits that are set in settled
}

// These two filters are shared by all shards, and never modified.
var (
	// matchNone is the filter of a shard without tables.
	matchNone = constantFilter(0)

	// matchAll stands in for a filter that has not been built yet; see Options.Loading.
	matchAll = constantFilter(math.MaxUint64)
)

func constantFilter(recent uint64) *shardFilter {
	f := freeze(bloom.New(blockBits, probes), 1)
	f.recent[0].Store(recent)
	return f
}

// newShardFilter returns a filter of the records in v, sized for the capacity of v's tables. Only the shard's writer
// may call it.
func newShardFilter(v *view) *shardFilter {
	capacity := v.narrow.limit + v.wide.limit
	if capacity == 0 {
		return matchNone
	}
	blocks := (capacity*bitsPerRecord + blockBits - 1) / blockBits
	settled := bloom.New(uint(blocks)*blockBits, probes)
	for _, slots := range [][]slot{v.narrow.keys, v.wide.keys} {
		for _, s := range slots {
			if s.low != 0 {
				setBits(settled, uint128{s.high >> shardBits, s.low})
			}
		}
	}
	return freeze(settled, max(minRecent, capacity/recentShare))
}

// freeze returns a filter with capacity for the given number of recent records. The caller must not change settled
// afterwards.
func freeze(settled *bloom.BloomFilter, recent int) *shardFilter {
	return &shardFilter{settled: *settled, recent: make([]atomic.Uint64, recent), ones: int(settled.BitSet().Count())}
}

// with returns a copy of f whose Bloom filter includes the given records, and whose bitmap is empty.
func (f *shardFilter) with(records []uint128) *shardFilter {
	settled := f.settled.Copy()
	for _, h := range records {
		setBits(settled, h)
	}
	return freeze(settled, len(f.recent))
}

// mayHold reports whether a record with the hash h may have been added. It is safe to call beside the writer.
func (f *shardFilter) mayHold(h uint128) bool {
	if word, mask := f.recentBits(h); word.Load()&mask == mask {
		return true
	}
	// The first bit rules out most identifiers. A separate call for it is faster than one call for both bits.
	first, second := locations(h, f.settled.Cap())
	return f.settled.TestLocations([]uint64{first}) && f.settled.TestLocations([]uint64{second})
}

// addRecent makes mayHold match h.
func (f *shardFilter) addRecent(h uint128) {
	word, mask := f.recentBits(h)
	word.Or(mask)
}

// recentBits returns the position of h in the bitmap of recent records.
func (f *shardFilter) recentBits(h uint128) (word *atomic.Uint64, mask uint64) {
	return &f.recent[scale(h, uint(len(f.recent)))], 1<<(h.lo>>58) | 1<<(h.lo>>52%64)
}

// shared reports whether f is matchNone or matchAll.
func (f *shardFilter) shared() bool { return f == matchNone || f == matchAll }

// size returns the number of bits in the Bloom filter. The shared filters count as 0.
func (f *shardFilter) size() int {
	if f.shared() {
		return 0
	}
	return int(f.settled.Cap())
}

// bytes returns the memory of f, including the writer's list of its recent records. The shared filters count as 0.
func (f *shardFilter) bytes() int {
	if f.shared() {
		return 0
	}
	const perRecent = 8 + 16 // a word of the bitmap and an entry of the list
	return f.size()/8 + perRecent*len(f.recent)
}

// locations returns the positions of h's bits in a Bloom filter of the given size, a multiple of blockBits.
func locations(h uint128, size uint) (first, second uint64) {
	first = scale(h, size)
	return first, first ^ (h.lo >> 55)
}

// setBits adds h to a Bloom filter that has no readers yet.
func setBits(f *bloom.BloomFilter, h uint128) {
	first, second := locations(h, f.Cap())
	f.BitSet().Set(uint(first)).Set(uint(second))
}

// scale maps the hashes of one shard evenly onto [0, n) (Lemire, "Fast Random Integer Generation in an Interval",
// 2019). It preserves their order, so building a filter from a table writes memory sequentially.
func scale(h uint128, n uint) uint64 {
	i, _ := bits.Mul64(h.hi<<shardBits, uint64(n))
	return i
}
