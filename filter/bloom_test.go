package filter

import (
	"math"
	"math/rand/v2"
	"testing"

	"rescind"
)

// TestMayHoldThree: the assembly, and what stands in for it, answer as the loop does. The filters
// are so full that every answer occurs, and some hashes choose the first and the last block.
func TestMayHoldThree(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	next := func() uint128 {
		his := [...]uint64{0, math.MaxUint64, random.Uint64(), random.Uint64()}
		return uint128{his[random.IntN(len(his))], random.Uint64()}
	}
	for _, n := range []int{1, 100, 10_000} {
		f := newBlockedBloom(n)
		for f.fill() < 0.8 {
			f.add(rescind.Digest{Hi: random.Uint64(), Lo: random.Uint64()})
		}
		answers := map[uint64]bool{}
		for range 10_000 {
			hashes := [3]uint128{next(), next(), next()}
			want := f.mayHoldEach(hashes[:])
			if got, portable := mayHoldThree(f, &hashes), mayHoldThreePortable(f, &hashes); got != want || portable != want {
				t.Fatalf("%d blocks, %x: %b, in Go %b, want %b", len(f.blocks), hashes, got, portable, want)
			}
			answers[want] = true
		}
		if len(answers) != 8 {
			t.Errorf("%d blocks: only %d of 8 answers occurred", len(f.blocks), len(answers))
		}
	}
}
