package gossiptest

import (
	"testing"
	"time"

	"rescind/gossip"
	"rescind/internal/testing/fixtures"
)

// countByState returns how many replicas are ready, and how many know that there is no place for them.
func (f *fleet) countByState() (ready, refused int) {
	for _, r := range f.replicas {
		switch {
		case isReady(r):
			ready++
		case r.core.Standing(f.now, gossip.ReadinessInput{}) == gossip.StateFull:
			refused++
		}
	}
	return ready, refused
}

func TestReplicasThatStartTogetherGetAPlaceOrARefusal(t *testing.T) {
	t.Parallel()
	const limit, all = 4, 8
	for _, running := range []int{0, 2, 3, limit} {
		for seed := uint64(0); seed < fixtures.Sample[uint64](2, 12); seed += 2 {
			f := newFleet(seed)
			f.loss = 0
			f.maxMembers = limit
			f.scaleTo(running, f.kill)
			f.mustReach(t, "the first start", 10*time.Second, f.hasOneList)

			for range all - running {
				f.start()
			}
			f.watch(t, 7*time.Second, func() {})
			if ready, refused := f.countByState(); ready != limit || refused != all-limit {
				t.Errorf("seed %d, beside %d running replicas: %d are ready, and %d refused", seed, running, ready, refused)
			}
		}
	}
}

func TestARefusedReplicaTakesAPlaceThatBecomesFree(t *testing.T) {
	t.Parallel()
	f := newFleet(2)
	f.loss = 0
	f.maxMembers = 3
	f.scaleTo(f.maxMembers, f.kill)
	f.mustReach(t, "the first start", 10*time.Second, f.hasOneList)
	f.start()
	f.start()
	f.watch(t, 2*time.Second, func() {})

	f.stopGracefully(f.replicas[0])
	f.watch(t, 4*time.Second, func() {})
	if ready, refused := f.countByState(); ready != f.maxMembers || refused != 1 {
		t.Errorf("%d replicas are ready, and %d refused", ready, refused)
	}
}
