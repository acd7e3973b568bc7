package sqllog

import (
	"strings"
	"testing"
	"time"

	"rescind"
	"rescind/internal/testing/storetest"
)

// receive takes records from a peer, as package cluster does.
func (n *node) receive(all []rescind.Record) {
	n.Expect(all, func(d rescind.Digest) (held rescind.Record, isHeld bool) {
		n.world.change(func() { held, isHeld = n.set[d] })
		return held, isHeld
	})
	n.Merge(all, false)
}

// startHolders starts replicas, which then receive the records from a peer.
func (w *world) startHolders(count int, all []rescind.Record) (holders []*node) {
	for range count {
		holders = append(holders, w.start())
	}
	for _, n := range holders {
		n.receive(all)
	}
	return holders
}

func TestFewOfManyHoldersAdoptOrphans(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		orphans := records(0, 2*firstAdoption)
		holders := w.startHolders(60, orphans)
		before := len(w.dump().Log)

		time.Sleep(orphanedAfter + 2*time.Second)
		w.wantStored(orphans)
		time.Sleep(2 * maxSpread)
		if rows := len(w.dump().Log) - before; rows > len(holders)/4 {
			t.Errorf("%d holders have appended %d rows", len(holders), rows)
		}
	})
}

func TestOfTwoReplicasThatAdoptTheLowerOriginContinues(t *testing.T) {
	const arrivedAt, cutoff, now = time.Second, 2 * time.Second, time.Minute
	for _, isOtherLower := range []bool{true, false} {
		orphans := records(0, 2)
		u := unlogged{arrivals: map[rescind.Digest]arrival{}}
		for _, record := range orphans {
			u.arrivals[record.Digest] = arrival{record: record, at: arrivedAt}
		}

		u.noteLogged(orphans[:1], now, isOtherLower)
		if yields := len(u.nextRow(cutoff, true)) == 0; yields != isOtherLower {
			t.Errorf("the other origin is lower: %v, but this replica yields: %v", isOtherLower, yields)
		}
	}
}

// The author needs longer than orphanedAfter for its backlog.
func TestHoldersLeaveTheRecordsOfAnOutageToTheirAuthor(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		author := w.start()
		backlog := records(0, 6)
		w.startHolders(2, backlog)
		before := len(w.dump().Log)

		const outage = 5 * time.Second
		w.change(func() { w.downUntil = time.Now().Add(outage) })
		time.Sleep(outage)
		for _, record := range backlog {
			time.Sleep(maxPause)
			author.commit([]rescind.Record{record})
		}

		time.Sleep(10 * time.Second)
		if rows := len(w.dump().Log) - before; rows != len(backlog) {
			t.Errorf("the log has %d rows for %d commits", rows, len(backlog))
		}
	})
}

func TestStoredAndExpiredRecordsAreNoOrphans(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		stored := w.start().commit(records(0, 1))
		expired := storetest.Record(1, rescind.MillisOf(time.Now().Add(-24*time.Hour)))
		w.startHolders(1, append(stored, expired))
		before := len(w.dump().Log)

		time.Sleep(10 * time.Second)
		if rows := len(w.dump().Log) - before; rows > 0 {
			t.Errorf("the holder has appended %d rows", rows)
		}
	})
}

func TestAUsersEarlierLogoutDoesNotHideAnOrphan(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		author := w.start()
		earlier, later := records(0, 1), records(0, 1)
		earlier[0].IssuedBefore = 1000
		later[0].IssuedBefore = 2000
		w.startHolders(1, later)
		author.commit(earlier)

		time.Sleep(2 * orphanedAfter)
		w.wantStored(later)
	})
}

func TestStoppingReplicaStoresOrphansOrWarns(t *testing.T) {
	for _, outage := range []time.Duration{0, handOverWithin / 2, time.Hour} {
		inWorld(t, func(t *testing.T, w *world) {
			orphans := records(0, 2*maxRecords)
			n := w.startHolders(1, orphans)[0]
			w.change(func() { w.downUntil = time.Now().Add(outage) })
			took := lasts(n.leave)

			hasWarned := strings.Contains(n.logged.String(), "logouts that the database may lack")
			if hasWarned != (outage > handOverWithin) || took > handOverWithin+time.Second {
				t.Errorf("in an outage of %v, the stop takes %v, and logs:\n%s", outage, took, &n.logged)
			}
			if !hasWarned {
				w.wantStored(orphans)
			}
		})
	}
}

func TestReplicaThatStopsBeforeItFollowsStoresOrphans(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		n, err := w.tryStart(1, func(n *node) { n.followsLate = true })
		if err != nil {
			t.Fatal(err)
		}

		orphans := records(0, 1)
		n.receive(orphans)
		n.leave()
		w.wantStored(orphans)
	})
}

// Otherwise peers that go on writing would keep the replica from stopping.
func TestStoppingReplicaTakesNoNewOrphans(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		orphans := records(0, 1)
		n := w.startHolders(1, orphans)[0]
		before := len(w.dump().Log)

		const outage = handOverWithin / 2 // The replica is still stopping when the next record arrives.
		w.change(func() { w.downUntil = time.Now().Add(outage) })
		time.AfterFunc(outage/2, func() { n.receive(records(1, 1+maxRecords)) })
		n.leave()

		w.wantStored(orphans)
		if rows := len(w.dump().Log) - before; rows != 1 {
			t.Errorf("the replica has appended %d rows for its one orphan", rows)
		}
	})
}

func TestStoppingReplicaWritesLostRowsBack(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		n := w.start()
		dump := w.dump()
		logout := n.commit(records(0, 1))
		time.Sleep(time.Second + readEvery/2)

		w.restore(dump)
		n.leave()
		w.wantStored(logout)
	})
}
