package gossiptest

import (
	"slices"
	"testing"
	"time"

	"rescind"
	"rescind/gossip"
)

func TestAnUrgentLogoutSurvivesLoss(t *testing.T) {
	t.Parallel()
	f := relaxedFleet(t, 20) // Its heartbeats are a second apart, so they would show a loss too late.
	f.loss = 0.1
	r := f.replicas[0]
	record := f.logOut(r, f.wall(r)).record
	for range 20 {
		seq := r.core.Propose([]rescind.Record{record})
		r.core.Expedite(f.now)
		r.tickAt = f.now
		f.mustReach(t, "all replicas acknowledge", 150*time.Millisecond, func() bool {
			return all(f.replicas[1:], func(q *replica) bool { return r.ackedBy[q.origin] >= seq })()
		})
	}
}

// With both transports, the first copy goes over gossip alone. If gossip has failed, the repeat is the first to arrive.
func TestALostFirstCopyDelaysALogoutByUnder50ms(t *testing.T) {
	t.Parallel()
	for _, gap := range []time.Duration{fleetTick, 3 * fleetTick, 5 * fleetTick, 30 * fleetTick} {
		f := relaxedFleet(t, 10)
		r, record := f.replicas[0], f.logOut(f.replicas[0], f.wall(f.replicas[0])).record
		f.watch(t, time.Second, func() {})
		proposedAt := map[uint64]time.Duration{}
		checkDelays := func() {
			for seq, at := range proposedAt {
				isAcked := all(f.replicas[1:], func(q *replica) bool { return r.ackedBy[q.origin] >= seq })()
				if roundTrip := 6 * fleetTick; !isAcked && f.now-at >= 50*time.Millisecond+roundTrip {
					t.Fatalf("with a logout every %v, record %d is not acknowledged after %v", gap, seq, f.now-at)
				}
			}
		}
		for range 40 {
			proposedAt[r.core.Propose([]rescind.Record{record})] = f.now
			r.core.Expedite(f.now)
			f.loss = 1
			f.work(r)
			f.loss, r.tickAt = 0, f.now
			f.watch(t, gap, checkDelays)
		}
		f.watch(t, gossip.UrgentFor, checkDelays)
	}
}

// Gossip costs every member several messages, so a stall that made it begin would cause the next stall.
func TestAShortStallCausesNoGossip(t *testing.T) {
	t.Parallel()
	f := relaxedFleet(t, 20)
	r := f.replicas[0]
	record := f.logOut(r, f.wall(r)).record
	f.watch(t, time.Second, func() {})
	f.loss = 1
	seq := r.core.Propose([]rescind.Record{record})
	r.core.Expedite(f.now)
	r.tickAt = f.now
	f.watch(t, 50*time.Millisecond, func() {})
	f.loss = 0
	f.watch(t, gossip.UrgentFor, func() {})
	if r.ackedBy[f.replicas[1].origin] < seq || len(f.gossipers) > 0 {
		t.Errorf("the acknowledgements are %v, and the logout was gossiped through %v", r.ackedBy, f.gossipers)
	}
}

func TestAnOriginThatReachesOnePeerHasItGossip(t *testing.T) {
	t.Parallel()
	f := relaxedFleet(t, 10)
	r, peer := f.replicas[0], f.replicas[1]
	f.isHidden = true
	f.cutOff(forGood, r, peer)
	f.logOut(r, f.wall(r))
	r.core.Expedite(f.now)
	f.watch(t, gossip.UrgentFor, func() {})
	if !slices.Contains(f.gossipers, peer.origin) || len(f.gossipers) > 2 {
		t.Errorf("the logout was gossiped through %v, want through %v, and at most twice", f.gossipers, peer.origin)
	}
}
