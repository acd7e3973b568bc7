package diskstore

import (
	"maps"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"rescind"
	"rescind/internal/protocol/recordfmt"
)

func TestCountersWithMovingExpiriesLeaveFewCopies(t *testing.T) {
	t.Parallel()
	const sessions = 1500 // more than one batch of deletions
	s, held := open(t, vfs.NewMem()), set{}
	store := func(records ...rescind.Record) {
		for _, r := range records {
			held.join(r)
		}
		commit(t, s, Batch{Records: records})
	}
	counter := func(session uint64, refresh int) rescind.Record {
		return rescind.Record{
			Digest:       recordfmt.MakeDigest(rescind.ScopeSID, session+1, 0),
			IssuedBefore: rescind.Counter(refresh).IssuedBefore(),
			ExpiresAt:    far.Add(time.Duration(refresh) * 15 * time.Minute),
		}
	}
	store(record(1, far))
	for refresh := 1; refresh <= 9; refresh++ {
		var records []rescind.Record
		for session := range uint64(sessions) {
			records = append(records, counter(session, refresh))
		}
		store(records...)
		if refresh == 9 {
			held.join(counter(0, 10)) // The node has this value, and its commit is still queued.
		}
		err := s.DropOldCounters(func(d rescind.Digest) (rescind.Record, bool) { r, ok := held[d]; return r, ok })
		if err != nil {
			t.Fatal(err)
		}
		copies := 0
		if _, err := s.Load(0, func(rescind.Record) { copies++ }); err != nil || copies > 2*len(held) {
			t.Fatalf("after %d refreshes, the disk has %d copies of %d records: %v", refresh, copies, len(held), err)
		}
	}
	if got, _, err := contents(s); err != nil || !maps.Equal(got, held) {
		t.Errorf("the disk has %d records that differ from the node's %d: %v", len(got), len(held), err)
	}
}
