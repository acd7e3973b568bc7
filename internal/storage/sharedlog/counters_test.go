package sharedlog

import (
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"rescind"
	"rescind/internal/protocol/recordfmt"
	"rescind/internal/storage/durable"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/storetest"
)

func counter(session uint64, value int) rescind.Record {
	return rescind.Record{
		Digest:       recordfmt.MakeDigest(rescind.ScopeSID, session<<32|1, 0),
		IssuedBefore: rescind.Counter(value).IssuedBefore(), ExpiresAt: storetest.Far,
	}
}

// count commits a value of a counter, as cluster does.
func (m *member) count(t *testing.T, r rescind.Record) {
	t.Helper()
	m.merge(r)
	m.own++
	if err := m.Commit(t.Context(), durable.Batch{Records: []rescind.Record{r}, Own: m.own}); err != nil {
		t.Fatal(err)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.acked.Join(r)
}

// compactingSite is newSite with members that compact without much delay.
func compactingSite(t *testing.T, members int, maxBytes int64) *site {
	s := newSite(t, 0)
	s.cfg.MaxBytes, s.cfg.purgeDelay = maxBytes, 500*time.Millisecond
	for range members {
		s.members = append(s.members, newMember(t, s.cfg))
	}
	return s
}

// The values take several times the size of the stream. The counter of a node that has stopped outlives the purges.
func TestCountersAreCompacted(t *testing.T) {
	t.Parallel()
	s := compactingSite(t, 3, 128<<10)
	stopped := s.members[2]
	stopped.count(t, counter(9, 1))
	stopped.Close()
	s.members = s.members[:2]
	s.members[0].acked.Join(counter(9, 1))
	s.revoke(3)
	for value := 1; value <= 1500; value++ {
		session := uint64(value % 2)
		s.members[session].count(t, counter(session, value))
	}
	s.revoke(3)
	s.awaitIntact()
	if noticed, _ := s.losses(); noticed != 0 {
		t.Errorf("compactions were taken for %d losses", noticed)
	}
}

func TestExpiredCountersArePurged(t *testing.T) {
	t.Parallel()
	s := compactingSite(t, 1, 1<<20)
	m, now := s.members[0], rescind.MillisOf(time.Now())
	expired := counter(1, 7)
	expired.ExpiresAt = now.Add(-time.Hour)
	m.count(t, expired)
	if err := m.Drop(t.Context(), now); err != nil {
		t.Fatal(err)
	}
	stream := m.stream.Load()
	fixtures.Eventually(t, "the counter is purged", func() bool {
		_, err := stream.GetLastMsgForSubject(t.Context(), stream.prefix+allCounters)
		return errors.Is(err, jetstream.ErrMsgNotFound)
	})
}

// A node loads so slowly that the counters which it has not read yet move beyond the end that it reads to.
func TestSlowLoadFindsCompactedCounters(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1)
	writer := s.members[0]
	s.revoke(1)
	var stalled atomic.Int64
	cfg := s.cfg
	cfg.Steady = func() time.Duration { return time.Since(began) + time.Duration(stalled.Load()) }
	found, want := storetest.Set{}, counter(1, 7)
	_, err := openLog(t, cfg).Load(t.Context(), 0, func(r rescind.Record) {
		if found.Join(r); stalled.Swap(int64(2*defaultPurgeDelay)) == 0 {
			if err := patiently(func() error {
				_, _, err := writer.writeCopy(t.Context(), writer.stream.Load(), []rescind.Record{want})
				return err
			}); err != nil {
				t.Error(err)
			}
		}
	})
	if err != nil || found[want.Digest] != want {
		t.Errorf("found %v, %v", found[want.Digest], err)
	}
}

func TestPurgedCountersAreWrittenBack(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1)
	m := s.members[0]
	m.count(t, counter(1, 7))
	fixtures.Eventually(t, "the counter is read back", func() bool { return !m.Blank() })
	stream, err := admin(t, s.process.url()).Stream(t.Context(), m.cfg.Stream)
	if err != nil {
		t.Fatal(err)
	}
	if err := stream.Purge(t.Context(), jetstream.WithPurgeSubject(m.stream.Load().prefix+allCounters)); err != nil {
		t.Fatal(err)
	}
	fixtures.Eventually(t, "the counter is written back", func() bool { return m.Stats().Rewritten > 0 })
	s.awaitIntact()
}
