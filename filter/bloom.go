package filter

import (
	"math"
	"math/bits"
	"sync/atomic"
	"unsafe"

	"github.com/bits-and-blooms/bloom/v3"

	"rescind"
)

const (
	// designRate is what a filter is sized for: of this share of absent
	// identifiers it says "maybe" when it holds as many as it was made for. A
	// lower rate needs a larger filter, which misses the processor's caches more
	// often, and that costs more than the few look-ups it spares.
	//
	// bloom.EstimateParameters computes for bits that are spread over the whole
	// filter; those of one record share a block, which costs a factor of three,
	// so it is asked for a third: 13 bits a record.
	designRate = 0.006

	// maxFill is the share of bits that may be set. A filter that holds what it
	// was made for has 0.265 set; with 0.315 its rate would have doubled. Only
	// digests that somebody has chosen who knows the key can come here first.
	maxFill = 0.29

	blockWords = 4 // 32 bytes, never in two cache lines; a record sets one bit in each word
	blockBits  = blockWords * 64
)

// blockedBloom is a blocked Bloom filter (Putze, Sanders and Singler, "Cache-,
// Hash- and Space-Efficient Bloom Filters", 2007): all bits of a record are in
// one cache line. Once it has readers, Go accesses its words atomically, and their
// bits are never cleared, so readers and writers need nothing else.
//
// The library only sizes and holds the bits: its own Test spreads a record over many cache lines. One filter serves
// all shards, so that a check need not read a shard's header first. Blocks of 64 bytes and huge pages are no faster.
type blockedBloom struct {
	blocks []block
	bloom  *bloom.BloomFilter // holds the memory of blocks
	limit  int                // how many records it is made for

	_     [64]byte     // what writers change is not in the line that readers read
	added atomic.Int64 // records, those that are gone included
	ones  atomic.Int64 // bits that are set; one that two writers set at once may count twice
}

type block [blockWords]uint64

// newBlockedBloom returns an empty filter for n records.
func newBlockedBloom(n int) *blockedBloom {
	m, _ := bloom.EstimateParameters(uint(n), designRate/3)
	f := bloom.New((m+blockBits-1)/blockBits*blockBits, blockWords)
	words := f.BitSet().Words()
	return &blockedBloom{
		blocks: unsafe.Slice((*block)(unsafe.Pointer(unsafe.SliceData(words))), len(words)/blockWords),
		bloom:  f,
		limit:  n,
	}
}

// newSaturated returns a filter that is full, and says "maybe" of everything.
func newSaturated() *blockedBloom {
	const ones = math.MaxUint64
	return &blockedBloom{blocks: []block{{ones, ones, ones, ones}}}
}

// at returns the block of a digest. The first bits of its hash map evenly onto
// any number of blocks (Lemire, "Fast Random Integer Generation in an
// Interval", 2019).
func (f *blockedBloom) at(hi uint64) *block {
	i, _ := bits.Mul64(hi, uint64(len(f.blocks))) // less than len(f.blocks), which the compiler doesn't see
	return (*block)(unsafe.Add(unsafe.Pointer(unsafe.SliceData(f.blocks)), i*(blockBits/8)))
}

// mayHold returns 1 if a digest with this hash may have been added, else 0.
func (f *blockedBloom) mayHold(h uint128) uint64 { return f.at(h.hi).has(h.lo) }

// mayHoldEach is mayHold for several: bit i+1 is the answer for hashes[i].
func (f *blockedBloom) mayHoldEach(hashes []uint128) (maybe uint64) {
	for i := len(hashes) - 1; i >= 0; i-- {
		maybe = maybe<<1 | f.at(hashes[i].hi).has(hashes[i].lo)
	}
	return maybe << 1
}

// mayHoldThreePortable is mayHoldThree in Go. With a loop, a check would take a tenth longer.
func mayHoldThreePortable(f *blockedBloom, hashes *[3]uint128) uint64 {
	a, b, c := &hashes[0], &hashes[1], &hashes[2]
	return f.at(a.hi).has(a.lo)<<1 | f.at(b.hi).has(b.lo)<<2 | f.at(c.hi).has(c.lo)<<3
}

// has returns 1 if the bits that lo selects are set, else 0. It looks at all words: where it would
// stop at the first bit that is not set, the processor could not guess. It spells [selected] out,
// or the compiler would not inline it.
func (b *block) has(lo uint64) uint64 {
	return (atomic.LoadUint64(&b[0]) >> (lo >> 58)) & (atomic.LoadUint64(&b[1]) >> (lo >> 52 & 63)) &
		(atomic.LoadUint64(&b[2]) >> (lo >> 46 & 63)) & (atomic.LoadUint64(&b[3]) >> (lo >> 40 & 63)) & 1
}

// selected returns which bit of word i lo selects. It reads the top 24 bits,
// since the lowest in a digest are the scope.
func selected(i int, lo uint64) uint64 { return lo >> (58 - 6*i) & 63 }

func (f *blockedBloom) add(d rescind.Digest) {
	f.ones.Add(f.at(d.Hi).set(d.Lo))
	f.added.Add(1)
}

// set sets the bits that lo selects, and returns how many were not set.
func (b *block) set(lo uint64) (fresh int64) {
	for i := range b {
		if bit := uint64(1) << selected(i, lo); atomic.LoadUint64(&b[i])&bit == 0 {
			atomic.OrUint64(&b[i], bit)
			fresh++
		}
	}
	return fresh
}

// setAlone is set for a block that nobody else reads or writes.
func (b *block) setAlone(lo uint64) (fresh int64) {
	for i := range b {
		fresh += int64(^b[i] >> selected(i, lo) & 1)
		b[i] |= 1 << selected(i, lo)
	}
	return fresh
}

// full reports whether more records, or these bits, would make it say "maybe"
// too often.
func (f *blockedBloom) full() bool {
	return f.added.Load() >= int64(f.limit) || f.fill() > maxFill
}

// bytes returns the memory of f.
func (f *blockedBloom) bytes() int { return blockBits / 8 * len(f.blocks) }

// fill returns the share of bits that are set.
func (f *blockedBloom) fill() float64 {
	return float64(f.ones.Load()) / float64(blockBits*len(f.blocks))
}
