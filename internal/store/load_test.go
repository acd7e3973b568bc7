package store

import (
	"slices"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"rescind"
	"rescind/internal/ranges"
)

// TestLoadBringsWithdrawalsFirst: a withdrawal expires after all that it replaces, so what
// lasts longest is loaded first, and everything once, from tables and from the log.
func TestLoadBringsWithdrawalsFirst(t *testing.T) {
	fs := vfs.NewCrashableMem()
	s := open(t, fs)
	width := rescind.Millis(BucketWidth.Milliseconds())
	var want []rescind.Record
	for i := range uint64(50) {
		r := record(i, far+rescind.Millis(i*i%7)*width+rescind.Millis(i))
		want = append(want, r)
		commit(t, s, Batch{Records: []rescind.Record{r}})
		if i == 25 {
			if err := s.Close(); err != nil {
				t.Fatal(err)
			}
			s = open(t, fs)
		}
	}
	var got []rescind.Record
	if _, err := s.Load(rescind.MillisOf(time.Now()), func(r rescind.Record) { got = append(got, r) }); err != nil {
		t.Fatal(err)
	}
	for i := 1; i < len(got); i++ {
		if bucketOf(got[i].ExpiresAt) > bucketOf(got[i-1].ExpiresAt) {
			t.Fatalf("record %d expires at %d, and the one before at %d", i, got[i].ExpiresAt, got[i-1].ExpiresAt)
		}
	}
	byPlace := func(a, b rescind.Record) int { return ranges.PlaceOf(a).Compare(ranges.PlaceOf(b)) }
	slices.SortFunc(got, byPlace)
	slices.SortFunc(want, byPlace)
	if !slices.Equal(got, want) {
		t.Errorf("%d records are loaded of %d", len(got), len(want))
	}
}
