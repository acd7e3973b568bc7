package sqllog

import (
	"testing"
	"time"
)

// A table that has lost this replica's row may have lost the others too. A logout must not conclude that it is alone.
func TestListingWithoutThisReplicaIsIncomplete(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		n := w.start()
		w.start()
		time.Sleep(readEvery * 3 / 2)
		w.change(func() { clear(w.Peers) })
		if peers, isComplete := n.CurrentPeers(t.Context()); isComplete {
			t.Errorf("the peers %v count as complete", peers)
		}
		time.Sleep(2 * listEvery)
		if peers, isComplete := n.CurrentPeers(t.Context()); !isComplete || len(peers) != 1 {
			t.Errorf("after the replicas have registered again, the peers are %v (%v)", peers, isComplete)
		}
	})
}

func TestReplicasCompareTheirClocks(t *testing.T) {
	const lead = 5 * time.Second
	for name, c := range map[string]struct{ own, other, want time.Duration }{
		"all agree":                {},
		"the other is ahead":       {other: lead, want: lead},
		"this one is behind":       {own: -lead, want: lead},
		"this one is ahead":        {own: lead},
		"the database's is behind": {own: lead, other: lead},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				n := w.start()
				other := w.start()
				n.wallLead.Store(int64(c.own))
				other.wallLead.Store(int64(c.other))
				time.Sleep(3 * listEvery)
				if got := n.ClocksAhead(); (got - c.want).Abs() > 2*time.Millisecond {
					t.Errorf("the clocks are %v ahead, want %v", got, c.want)
				}
				if peers := n.Peers(); len(peers) != 1 || peers[0].Address != "10.0.0.1:7946" {
					t.Errorf("the peers are %v", peers)
				}
				other.stop()
				time.Sleep(2 * listEvery)
				if got := n.ClocksAhead(); got != 0 {
					t.Errorf("after the other replica has stopped, the clocks are %v ahead", got)
				}
			})
		})
	}
}

// By default, mariadb-dump locks every table against writes for as long as it runs.
func TestBlockedRenewalsDoNotStopTheReads(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		n := w.start()
		w.change(func() { n.blocksRenewals = true })
		for range 120 {
			time.Sleep(time.Second)
			if _, readAt := n.Held(); n.cfg.Steady()-readAt > FreshFor {
				t.Fatalf("the latest read is %v old", n.cfg.Steady()-readAt)
			}
		}
	})
}
