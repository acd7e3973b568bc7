package sqllog

import (
	"slices"
	"testing"
	"time"

	"rescind"
	"rescind/internal/protocol/lease"
	"rescind/internal/testing/sqlmodel"
)

// parentNode is a replica with a lease.Feed that records its calls. world.mu guards its fields.
type parentNode struct {
	*node
	lease.Feed // This is nil. The Log calls only the methods below.

	fed    []rescind.Record
	rows   []lease.Row
	leases []lease.Read
	isLate bool
}

func (w *world) startParent() *parentNode {
	p := new(parentNode)
	_, err := w.tryStart(1, func(n *node) {
		p.node = n
		n.onNews = func(records []rescind.Record) { p.fed = append(p.fed, records...) }
		n.ReportTo(p)
	})
	if err != nil {
		w.t.Fatal(err)
	}
	return p
}

func (p *parentNode) NoteRow(row lease.Row) { p.world.change(func() { p.rows = append(p.rows, row) }) }
func (p *parentNode) ForgetRows()           { p.world.change(func() { p.rows = nil }) }
func (p *parentNode) NoteLate()             { p.world.change(func() { p.isLate = true }) }

func (p *parentNode) Append(records ...rescind.Record) {
	p.world.change(func() { p.fed = append(p.fed, records...) })
}

func (p *parentNode) NoteRead(read lease.Read) {
	p.world.change(func() {
		p.isLate = read.IsLate || !read.GivesLease
		if read.GivesLease {
			p.leases = append(p.leases, read)
		}
	})
}

// recorded returns a copy of what the feed has been told.
func (p *parentNode) recorded() (state parentNode) {
	p.world.change(func() { state = *p })
	return state
}

// leasesDuring waits for d, and returns the reads that have given a lease meanwhile.
func (p *parentNode) leasesDuring(d time.Duration) []lease.Read {
	before := len(p.recorded().leases)
	time.Sleep(d)
	return p.recorded().leases[before:]
}

// A parent acknowledges for its followers, so writers need not know of them.
func TestParentLetsLogoutsReturnEarly(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		writer := w.start()
		parent := w.startParent()
		leases := parent.leasesDuring(2 * RegistrationTTL)
		if want := int(2*RegistrationTTL/readEvery) - 1; len(leases) < want {
			t.Errorf("%d reads have given a lease, want %d", len(leases), want)
		}
		if replicas := leases[len(leases)-1].Replicas; replicas != 2 {
			t.Errorf("the followers are told of %d replicas", replicas)
		}
		if writer.logoutWaits() || parent.logoutWaits() || len(w.dump().Peers) != 2 {
			t.Errorf("logouts wait in full, or the table has %d rows for two replicas", len(w.dump().Peers))
		}
	})
}

// The parent has no checks of its own.
func TestFollowersAreToldOfAnOutage(t *testing.T) {
	for name, spoil := range badDatabases {
		inWorld(t, func(t *testing.T, w *world) {
			parent := w.startParent()
			time.Sleep(meetFor + readEvery/2)
			if parent.recorded().isLate || parent.Promise() != nil {
				t.Errorf("a healthy parent is late: %v", parent.Promise())
			}

			w.change(func() { spoil(parent.node) })
			time.Sleep(time.Second)
			if !parent.recorded().isLate || parent.Promise() == nil {
				t.Errorf("the database has been %s for a second, and the parent is not late", name)
			}

			w.change(func() {
				parent.failure = nil
				parent.latency = time.Millisecond
			})
			time.Sleep(time.Minute)
			if parent.recorded().isLate || parent.Promise() != nil {
				t.Errorf("the database is no longer %s, and the parent stays late: %v", name, parent.Promise())
			}
		})
	}
}

// An application that keeps its pool busy makes some reads slow. The followers' checks must not wait for those.
func TestFollowersAreToldOfASlowReadBeforeTheirLeaseEnds(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		parent := w.startParent()
		for round := range 5 {
			time.Sleep(3 * time.Second)
			thaw := parent.freeze()
			_, readAt := parent.Held()
			time.Sleep(readAt + leaseFor - parent.cfg.Steady())
			if isLate := parent.recorded().isLate; isLate != (round > 0) {
				t.Errorf("when the lease ends in round %d, the parent is late: %v", round, isLate)
			}
			time.Sleep(readEvery)
			thaw()
		}
	})
}

// A follower may resume from a row that was appended after the loss. It then lacks what the parent had before.
func TestWrittenBackRowsGoIntoTheFeed(t *testing.T) {
	for _, isOwn := range []bool{true, false} {
		inWorld(t, func(t *testing.T, w *world) {
			parent := w.startParent()
			other := w.start()
			time.Sleep(time.Second)
			dump := w.dump()
			logout := other.commit(records(0, 1))
			time.Sleep(time.Second)

			slow := parent.node
			if isOwn {
				slow = other
			}
			thaw := slow.freeze()
			time.Sleep(readEvery)
			w.restore(dump)
			w.change(func() { parent.fed = nil })
			time.Sleep(5 * time.Second)
			thaw()
			time.Sleep(5 * time.Second)

			if rewritten := parent.Stats().Rewritten; (rewritten > 0) != isOwn {
				t.Fatalf("the parent has written %d records back", rewritten)
			}
			if fed := parent.recorded().fed; !slices.Equal(fed, logout) {
				t.Errorf("after the loss, the feed got %v; the parent wrote the row: %v", fed, isOwn)
			}
		})
	}
}

func TestFeedGetsLoadedAndOwnRows(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		loaded := w.start().commit(records(0, 2))
		parent := w.startParent()
		own := parent.commit(records(2, 1))
		leases := parent.leasesDuring(time.Second)

		var rows []lease.Row
		for _, row := range w.dump().Log {
			rows = append(rows, nameOf(row))
		}
		parent.stop()
		if !slices.Equal(parent.fed, slices.Concat(loaded, own)) || !slices.Equal(slices.Compact(parent.rows), rows) {
			t.Errorf("the feed has the records %v and the rows %v, want the rows %v", parent.fed, parent.rows, rows)
		}
		if last := leases[len(leases)-1].Last; last != rows[len(rows)-1] {
			t.Errorf("the lease names the row %v of %v", last, rows)
		}
	})
}

// Before the write-back, a follower that holds every row may lack records that the parent has.
func TestAfterARestoreFollowersResumeOnlyBeyondTheWriteBack(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		parent := w.startParent()
		dump := w.dump()
		parent.commit(records(0, 1))
		time.Sleep(time.Second)
		w.restore(dump)
		time.Sleep(5 * time.Second)

		log := w.dump().Log
		if rows := parent.recorded().rows; len(rows) == 0 || rows[0] != nameOf(log[len(log)-1]) {
			t.Errorf("the log has %d rows, and followers may resume from %v", len(log), rows)
		}
	})
}

func nameOf(row sqlmodel.Row) lease.Row { return place{seq: row.Seq, id: row.ID}.named() }
