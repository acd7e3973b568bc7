package gossip

import (
	"math/rand/v2"
	"reflect"
	"testing"

	"rescind"
	"rescind/internal/protocol/recordfmt"
)

// TestStreamModel compares stream with a plain set. In any order of arrival, each record is returned once, the
// watermark never passes a gap, and the log holds the records up to the watermark.
func TestStreamModel(t *testing.T) {
	for seed := range uint64(300) {
		rng := rand.New(rand.NewPCG(seed, 0))
		all := make([]rescind.Record, 200)
		for i := range all {
			all[i].Digest = recordfmt.MakeDigest(rescind.ScopeJTI, uint64(i)+1, 0)
		}
		var s stream
		seen := map[uint64]bool{}
		for range 150 {
			first := 1 + rng.Uint64N(uint64(len(all)))
			n := min(1+rng.Uint64N(20), uint64(len(all))-first+1)
			fresh := s.add(first, all[first-1:first-1+n])
			for i := first; i < first+n; i++ {
				if !seen[i] {
					if len(fresh) == 0 || fresh[0] != all[i-1] {
						t.Fatalf("seed %d: record %d is not handed out", seed, i)
					}
					fresh = fresh[1:]
				}
				seen[i] = true
			}
			if len(fresh) != 0 {
				t.Fatalf("seed %d: %d records are handed out twice", seed, len(fresh))
			}
			watermark := uint64(0)
			for seen[watermark+1] {
				watermark++
			}
			if s.received != watermark {
				t.Fatalf("seed %d: watermark %d, want %d", seed, s.received, watermark)
			}
			if from, _, missing := s.gap(s.received); missing && seen[from] {
				t.Fatalf("seed %d: record %d is said to be missing", seed, from)
			}
			if watermark > 0 {
				got, ok := s.slice(1, watermark)
				if !ok || !reflect.DeepEqual(got, all[:watermark]) {
					t.Fatalf("seed %d: the log does not hold 1 to %d", seed, watermark)
				}
			}
		}
	}
}
