package diskstore

import (
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"rescind"
	"rescind/internal/protocol/recordfmt"
)

func recordKey(r rescind.Record) []byte {
	key, _ := new(entry).set(prefixRecord, r)
	return key
}

func recordValue(r rescind.Record) []byte {
	_, value := new(entry).set(prefixRecord, r)
	return value
}

// scattered returns n random records in so many buckets.
func scattered(n, buckets int) []rescind.Record {
	records := make([]rescind.Record, n)
	for i := range records {
		records[i] = rescind.Record{
			Digest:    recordfmt.MakeDigest(rescind.ScopeJTI, rand.Uint64(), rand.Uint64()),
			ExpiresAt: rescind.Millis(far).Add(time.Duration(rand.N(buckets)) * BucketWidth),
		}
	}
	return records
}

func byPlace(a, b rescind.Record) int { return recordfmt.PlaceOf(a).Compare(recordfmt.PlaceOf(b)) }

// However a data directory is divided among the readers, every record is loaded once.
func TestLoadShards(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ records, buckets int }{
		"one section": {50, 7}, "some sections": {20_000, 5}, "all sections": {60_000, 1},
		"more than a reader holds": {maxHeld + 1000, 4000},
	} {
		t.Run(name, func(t *testing.T) {
			if testing.Short() && c.records > maxHeld {
				t.Skip("takes seconds under the race detector")
			}
			s, want := open(t, vfs.NewMem()), scattered(c.records, c.buckets)
			commit(t, s, Batch{Records: want[10:]})
			if err := s.flush(); err != nil {
				t.Fatal(err)
			}
			commit(t, s, Batch{Records: want[:20]})
			var mu sync.Mutex
			var got []rescind.Record
			_, err := s.LoadShards(0, func(records []rescind.Record) {
				if slices.ContainsFunc(records, func(r rescind.Record) bool { return shardOf(r) != shardOf(records[0]) }) {
					t.Error("records of several shards came together")
				}
				mu.Lock()
				defer mu.Unlock()
				got = append(got, records...)
			})
			slices.SortFunc(got, byPlace)
			slices.SortFunc(want, byPlace)
			if err != nil || !slices.Equal(got, want) {
				t.Errorf("%d records are loaded of %d: %v", len(got), len(want), err)
			}
		})
	}
}

// TestLoadBringsWithdrawalsFirst: a withdrawal comes before what it may replace, although its key is the
// last of all, and it leaves the disk like any other record.
func TestLoadBringsWithdrawalsFirst(t *testing.T) {
	t.Parallel()
	withdrawalComesFirst(t, Batch{Records: scattered(50, 7)})
	withdrawalComesFirst(t, part())
}

func withdrawalComesFirst(t *testing.T, b Batch) {
	s := open(t, vfs.NewMem())
	withdrawal := rescind.Record{
		Digest: recordfmt.MakeDigest(rescind.ScopeIss, math.MaxUint64, 0), IssuedBefore: rescind.Ever,
		ExpiresAt: rescind.Millis(far).Add(10 * BucketWidth),
	}
	b.Records = append(b.Records, withdrawal)
	commit(t, s, b)
	var got []rescind.Record
	if _, err := s.Load(0, func(r rescind.Record) { got = append(got, r) }); err != nil || got[0] != withdrawal {
		t.Fatalf("another of %d records came first: %v", len(got), err)
	}
	if err := s.Drop(withdrawal.ExpiresAt.Add(rescind.RetentionMargin + BucketWidth)); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Load(0, func(r rescind.Record) { t.Errorf("%v is still there", r) }); err != nil {
		t.Fatal(err)
	}
}
