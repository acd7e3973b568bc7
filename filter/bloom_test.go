package filter

import (
	"math"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"

	"rescind"
	"rescind/internal/protocol/recordfmt"
)

// randomRecords returns n distinct records that are spread over the given number of shards.
func randomRecords(n int, shards uint64) []rescind.Record {
	random := rand.New(rand.NewPCG(3, 4))
	records := make([]rescind.Record, n)
	for i := range records {
		hi := random.Uint64N(shards)<<shardShift | random.Uint64()>>shardBits
		records[i] = rescind.Record{
			Digest:       recordfmt.MakeDigest(rescind.ScopeJTI, hi, random.Uint64()),
			IssuedBefore: rescind.Ever, ExpiresAt: narrowFrom + narrowSpan - 1,
		}
	}
	return records
}

func hashOf(r rescind.Record) uint128 { return uint128{r.Digest.Hi, r.Digest.Lo} }

func TestLocationsShareOneBlock(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	hashes := []uint128{{}, {math.MaxUint64, math.MaxUint64}}
	for range 1000 {
		hashes = append(hashes, uint128{random.Uint64(), random.Uint64()})
	}
	for _, size := range []uint{blockBits, 3 * blockBits, 100_003 * blockBits} {
		for _, h := range hashes {
			first, second := locations(h, size)
			if first >= uint64(size) || second/blockBits != first/blockBits {
				t.Fatalf("%x has the locations %d and %d among %d bits", h, first, second, size)
			}
		}
	}
}

// Readers test the library's filter without synchronization, so no write may touch a filter that was published.
func TestPublishedFiltersNeverChange(t *testing.T) {
	s := newSet(0)
	published := map[*shardFilter]*shardFilter{}
	for i, r := range randomRecords(3000, 1) {
		if f := s.filters[0].Load(); published[f] == nil {
			published[f] = f.with(nil)
		}
		if i%3 == 0 {
			r.ExpiresAt = narrowFrom
		}
		s.Merge(r)
		if i%500 == 0 {
			s.Sweep(0, narrowFrom+1<<30)
		}
	}
	for f, then := range published {
		if !f.settled.Equal(&then.settled) {
			t.Fatal("a filter changed after it was published")
		}
	}
	if matchNone.recent[0].Load() != 0 {
		t.Error("a record was added to the filter that all empty shards share")
	}
}

// Every record but the few most recent is answered by the library's filter, and the copies that this takes cost a
// bounded number of bytes for each record, however large the shard is.
func TestRecentRecordsSettleAtBoundedCost(t *testing.T) {
	s, records := newSet(0), randomRecords(100_000, 1)
	copied := 0
	for i, r := range records {
		before := s.filters[0].Load()
		s.Merge(r)
		if f := s.filters[0].Load(); f != before {
			copied += f.bytes()
		}
		if added := i + 1; added%10_000 == 0 && copied > added*recentShare*bitsPerRecord/8*3/2 {
			t.Fatalf("%d records allocated %d bytes of filters", added, copied)
		}
	}
	f, recent := s.filters[0].Load(), len(s.writers[0].recent)
	if limit := 2 * len(records) / recentShare; recent > limit {
		t.Fatalf("%d records are recent, want at most %d", recent, limit)
	}
	for _, r := range records[:len(records)-recent] {
		if a, b := locations(hashOf(r), f.settled.Cap()); !f.settled.TestLocations([]uint64{a, b}) {
			t.Fatalf("%v is neither recent nor in the Bloom filter", r.Digest)
		}
	}
}

// Readers follow close behind the writer, so they ask for records while these move from the bitmap of recent records
// into a copy of the filter, and while growth and sweeps rebuild the filter.
func TestFilterMatchesBesideWriters(t *testing.T) {
	s, records := newSet(0), randomRecords(20_000, 2)
	kept, expiring := records[:len(records)/2], records[len(records)/2:]
	var added atomic.Int64
	var wg sync.WaitGroup
	wg.Go(func() {
		for i, r := range kept {
			s.Merge(r)
			added.Store(int64(i) + 1)
		}
	})
	wg.Go(func() {
		for i, r := range expiring {
			r.ExpiresAt = narrowFrom
			s.Merge(r)
			if i%501 == 0 {
				s.Sweep(uint64(i%2), narrowFrom+1<<30)
			}
		}
	})
	for range 2 {
		wg.Go(func() {
			for n := 0; n < len(kept); {
				n = int(added.Load())
				for _, r := range kept[max(0, n-200):n] {
					if !s.mayHold(hashOf(r)) {
						t.Errorf("the filter does not match %v after %d records", r.Digest, n)
						return
					}
				}
			}
		})
	}
	wg.Wait()
}

// Loaded builds the filters for a limited number of records. Sweeps must build the rest, also if nothing expires.
func TestSweepsBuildMissingFilters(t *testing.T) {
	s, records := New(Options{Key: testKey, Loading: true}), randomRecords(30_000, numShards)
	s.MergeAll(records, func(rescind.Record) {})
	s.Sweep(0, 0)
	if fill := s.Stats().Fill; fill != 0 {
		t.Errorf("the fill is %v during the load", fill)
	}
	s.loading.Store(false) // as if Loaded had reached its limit
	for turn := range uint64(numShards / 4) {
		s.Sweep(turn, 0)
	}
	for shard := range s.filters {
		if s.filters[shard].Load() == matchAll {
			t.Fatalf("shard %d has no filter", shard)
		}
	}
	for _, r := range records {
		if !s.mayHold(hashOf(r)) {
			t.Fatalf("the filter does not match %v", r.Digest)
		}
	}
	if stats := s.Stats(); stats.Fill < 0.05 || stats.Fill > 0.125 || stats.Bytes != walked(s) {
		t.Errorf("the statistics are %+v, and the set takes %d bytes", stats, walked(s))
	}
}

func TestSweepsReleaseFilters(t *testing.T) {
	s := newSet(0)
	s.MergeAll(randomRecords(5000, numShards), func(rescind.Record) {})
	sweepAll(s, rescind.Ever)
	if stats := s.Stats(); stats != (Stats{}) {
		t.Errorf("an empty set has the statistics %+v", stats)
	}
}
