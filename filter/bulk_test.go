package filter

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"

	"rescind"
	"rescind/internal/protocol/recordfmt"
)

// mixed returns n records of both widths and of six buckets in so many shards. One in ten has
// the digest of an earlier one.
func mixed(n int, shards uint64) (records []rescind.Record) {
	rng := rand.New(rand.NewPCG(1, 2))
	for i := range n {
		r := rescind.Record{
			Digest: recordfmt.MakeDigest(rescind.ScopeJTI, rng.Uint64N(shards)<<shardShift|rng.Uint64()>>shardBits,
				rng.Uint64()),
			IssuedBefore: rescind.Ever, ExpiresAt: narrowFrom + rescind.Millis(rng.IntN(3_600_000)),
		}
		if i%7 == 0 {
			r.IssuedBefore = rescind.Millis(i)
		}
		if i%10 == 9 {
			r.Digest = records[rng.IntN(i)].Digest
		}
		records = append(records, r)
	}
	return records
}

func TestLoadingEqualsMerging(t *testing.T) {
	if testing.Short() {
		t.Skip("has one goroutine, and takes a minute under the race detector")
	}
	records, want := mixed(maxSorted+5000, 100), newSet(0)
	for _, r := range records {
		want.Merge(r)
	}
	for _, order := range [][]rescind.Record{records, slices.SortedFunc(slices.Values(records), byPlace)} {
		got, told := New(Options{Key: testKey, Loading: true}), map[rescind.Digest]rescind.Record{}
		l := got.NewLoader(func(r rescind.Record) { told[r.Digest] = r })
		for _, r := range order {
			l.Add(r)
		}
		l.Flush()
		got.Loaded()
		if got.SumRange(everything) != want.SumRange(everything) || len(told) != want.Len() {
			t.Fatalf("it holds %d records and has told of %d, want %d", got.Len(), len(told), want.Len())
		}
		for turn := range uint64(numShards) {
			if !got.Audit(turn) {
				t.Fatalf("shard %d is unsound", turn)
			}
		}
		before := got.Stats().Bytes
		got.MergeAll(order, func(r rescind.Record) { t.Fatalf("%v is new again", r) })
		if after := got.Stats().Bytes; after != before || after != walked(got) {
			t.Errorf("it takes %d bytes, counts %d, and counted %d before", walked(got), after, before)
		}
	}
}

func TestJoinAllEqualsLookup(t *testing.T) {
	records, s := mixed(3000, 4), newSet(0)
	for _, r := range records[:2000] {
		s.Merge(r)
	}
	for _, order := range [][]rescind.Record{records, slices.SortedFunc(slices.Values(records), byPlace)} {
		got := slices.Clone(order)
		s.JoinAll(got)
		for i, want := range order {
			if held, ok := s.Lookup(want.Digest); ok {
				want = held.Join(want)
			}
			if got[i] != want {
				t.Fatalf("record %d is %v, want %v", i, got[i], want)
			}
		}
	}
}

func TestChecksAreExactWhileLoading(t *testing.T) {
	s := New(Options{Key: testKey, Loading: true})
	s.Merge(record("gone", 1<<50))
	for range 2 {
		for id, want := range map[string]bool{"gone": true, "live": false} {
			if got := s.Revoked(&rescind.Token{Issuer: key(rescind.ScopeJTI, id).Issuer, ID: id}); got != want {
				t.Errorf("%s: revoked is %v", id, got)
			}
		}
		s.Loaded()
	}
	if rate := falsePositives(s); rate > maxFalsePositives {
		t.Errorf("once loaded, its filter says maybe of %v", rate)
	}
}

// A record that MergeAll has reported is found immediately, even during another write and the end of loading.
func TestMergeAllBesideOthers(t *testing.T) {
	s, ids := New(Options{Key: testKey, Loading: true}), map[rescind.Digest]string{}
	var records []rescind.Record
	for i := range 2 * minRun * numShards {
		r := record(fmt.Sprint(i), narrowFrom)
		records, ids[r.Digest] = append(records, r), fmt.Sprint(i)
	}
	slices.SortFunc(records, byPlace)
	var writers sync.WaitGroup
	for half := range slices.Chunk(records, len(records)/2) {
		writers.Go(func() {
			s.MergeAll(half, func(r rescind.Record) {
				if s.Len() > len(records)/4 {
					s.Loaded()
				}
				if k := key(rescind.ScopeJTI, ids[r.Digest]); !s.Revoked(&rescind.Token{Issuer: k.Issuer, ID: k.ID}) {
					t.Errorf("%s is not found", k.ID)
				}
			})
		})
	}
	writers.Wait()
	for turn := range uint64(numShards) {
		if !s.Audit(turn) {
			t.Errorf("shard %d is unsound", turn)
		}
	}
}

func TestShardSumsLeaveOutEarlyBuckets(t *testing.T) {
	from := recordfmt.BucketOf(narrowFrom) + 3
	all, late := newSet(0), newSet(0)
	all.MergeAll(mixed(5000, numShards), func(rescind.Record) {})
	records, _ := all.RecordsIn(recordfmt.Range{From: recordfmt.Bound{Bucket: from}, To: recordfmt.End}, 5000)
	late.MergeAll(records, func(rescind.Record) {})
	for range 2 {
		if all.ShardSums(from) != late.ShardSums(0) || all.ShardSums(from-1) == late.ShardSums(0) {
			t.Error("the sums are not those of the late records")
		}
		sweepAll(all, startOf(from-1))
	}
}

func TestAuditRepairsTheBloomFilter(t *testing.T) {
	s, r := newSet(0), record("gone", 1<<50)
	s.Merge(r)
	clear(s.filters[r.Digest.Hi>>shardShift].Load().recent)
	if shard := r.Digest.Hi >> shardShift; s.Audit(shard) || !s.Audit(shard) {
		t.Error("a lost bit is not found, or not put back")
	}
}

// BenchmarkTransfer is what the set costs a parent and a new follower together.
func BenchmarkTransfer(b *testing.B) {
	from := newSet(0)
	from.MergeAll(mixed(3_000_000, numShards), func(rescind.Record) {})
	for b.Loop() {
		to := New(Options{Key: testKey, Loading: true})
		for cursor, done := (rescind.Digest{}), false; !done; {
			var records []rescind.Record
			records, cursor, done = from.Scan(cursor, 1<<14)
			to.MergeAll(records, func(rescind.Record) {})
		}
		to.Loaded()
	}
	b.ReportMetric(float64(b.Elapsed())/float64(b.N*from.Len()), "ns/record")
}
