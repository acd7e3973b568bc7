package sqllog

import (
	"slices"
	"testing"
	"time"

	"rescind"
	"rescind/internal/lease"
	"rescind/internal/testing/sqlmodel"
)

// parentNode is a replica with a lease.Feed that records its calls. world.mu guards its fields.
type parentNode struct {
	*node
	wanted func()

	fed    []rescind.Record
	rows   []lease.Row
	proofs []lease.Read
	isLate bool
}

func (w *world) startParent() *parentNode {
	p := new(parentNode)
	_, err := w.tryStart(1, func(n *node) {
		p.node = n
		n.onNews = func(records []rescind.Record) { p.fed = append(p.fed, records...) }
		n.ProveTo(p)
	})
	if err != nil {
		w.t.Fatal(err)
	}
	return p
}

func (*parentNode) SetSettings(string)          {}
func (p *parentNode) OfferProofs(wanted func()) { p.wanted = wanted }
func (p *parentNode) NoteRow(row lease.Row)     { p.world.change(func() { p.rows = append(p.rows, row) }) }
func (p *parentNode) ForgetRows()               { p.world.change(func() { p.rows = nil }) }
func (p *parentNode) NoteLate()                 { p.world.change(func() { p.isLate = true }) }

func (p *parentNode) Append(records ...rescind.Record) {
	p.world.change(func() { p.fed = append(p.fed, records...) })
}

func (p *parentNode) NoteRead(read lease.Read) {
	p.world.change(func() {
		p.isLate = false
		if read.IsProof {
			p.proofs = append(p.proofs, read)
		}
	})
}

// recorded returns a copy of what the feed has been told.
func (p *parentNode) recorded() (state parentNode) {
	p.world.change(func() { state = *p })
	return state
}

// askFor asks for proofs as a follower does, and returns those that have come meanwhile.
func (p *parentNode) askFor(d time.Duration) []lease.Read {
	before := len(p.recorded().proofs)
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
		p.wanted()
	}
	return p.recorded().proofs[before:]
}

func TestLogoutsWaitWhileProofsAreSent(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		writer := w.start()
		parent := w.startParent()
		time.Sleep(time.Second)
		if writer.logoutWaits() || len(parent.recorded().proofs) > 0 {
			t.Fatal("without followers, a logout waits or a read is a proof")
		}

		for _, d := range []time.Duration{50 * time.Millisecond, 2 * Lease} {
			proofs := parent.askFor(d)
			if len(proofs) < max(1, int(d/readEvery)-1) || !writer.logoutWaits() || !parent.logoutWaits() {
				t.Fatalf("%v have brought %d proofs, or a logout does not wait", d, len(proofs))
			}
		}
		if peers := writer.Peers(); len(peers) != 1 {
			t.Errorf("the followers count as a replica: %v", peers)
		}

		time.Sleep(2 * Lease)
		proofs := parent.recorded().proofs
		lastBegan := w.began.Add(proofs[len(proofs)-1].Began - time.Hour)
		if time.Since(lastBegan) < Lease+FreshFor || writer.logoutWaits() {
			t.Errorf("the last proof is %v old, or logouts still wait", time.Since(lastBegan))
		}
	})
}

// A logout may have been committed and answered between the read's beginning and the row.
func TestReadThatBeganBeforeTheFollowersRowIsNoProof(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		parent := w.startParent()
		thaw := parent.freeze()
		time.Sleep(readEvery + time.Millisecond)
		w.change(func() { parent.thaw = nil }) // Only the read stays held back.

		asked := parent.cfg.Steady()
		time.AfterFunc(100*time.Millisecond, thaw)
		if proofs := parent.askFor(time.Second); len(proofs) == 0 || proofs[0].Began < asked {
			t.Errorf("a follower asked at %v, and the proofs are %v", asked, proofs)
		}
	})
}

func TestNoProofWhileTheFollowersRowCannotBeWritten(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		parent := w.startParent()
		w.change(func() { parent.blocksRenewals = true })
		if proofs := parent.askFor(Lease); len(proofs) > 0 {
			t.Errorf("%d reads are proofs", len(proofs))
		}
	})
}

func TestLogoutsKeepWaitingWhenTheFollowersRowIsLost(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		writer := w.start()
		parent := w.startParent()
		for range 10 {
			parent.askFor(listEvery + 300*time.Millisecond)
			w.change(func() { delete(w.Peers, followersNode) })
			for range 60 {
				parent.askFor(100 * time.Millisecond)
				if !writer.logoutWaits() {
					t.Fatal("a logout does not wait")
				}
			}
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
		proofs := parent.askFor(time.Second)

		var rows []lease.Row
		for _, row := range w.dump().Log {
			rows = append(rows, nameOf(row))
		}
		parent.stop()
		if !slices.Equal(parent.fed, slices.Concat(loaded, own)) || !slices.Equal(slices.Compact(parent.rows), rows) {
			t.Errorf("the feed has the records %v and the rows %v, want the rows %v", parent.fed, parent.rows, rows)
		}
		if last := proofs[len(proofs)-1].Last; last != rows[len(rows)-1] {
			t.Errorf("the proof names the row %v of %v", last, rows)
		}
	})
}

// Before the write-back, a follower that holds every row may lack records that the parent has.
func TestAfterARestoreFollowersResumeOnlyBeyondTheWriteBack(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		parent := w.startParent()
		dump := w.dump()
		parent.commit(records(0, 1))
		parent.askFor(time.Second)
		w.restore(dump)
		parent.askFor(5 * time.Second)

		log := w.dump().Log
		if rows := parent.recorded().rows; len(rows) == 0 || rows[0] != nameOf(log[len(log)-1]) {
			t.Errorf("the log has %d rows, and followers may resume from %v", len(log), rows)
		}
	})
}

func nameOf(row sqlmodel.Row) lease.Row { return place{seq: row.Seq, id: row.ID}.named() }
