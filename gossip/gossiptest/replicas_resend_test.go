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

func TestAnOriginThatReachesOnePeerHasItGossip(t *testing.T) {
	t.Parallel()
	f := relaxedFleet(t, 10)
	r, peer := f.replicas[0], f.replicas[1]
	f.isHidden = true
	f.cutOff(forGood, r, peer)
	f.logOut(r, f.wall(r))
	r.core.RequestAcks()
	r.core.Expedite(f.now)
	f.watch(t, gossip.UrgentFor, func() {})
	if !slices.Contains(f.gossipers, peer.origin) || len(f.gossipers) > 2 {
		t.Errorf("the logout was gossiped through %v, want through %v, and at most twice", f.gossipers, peer.origin)
	}
}
