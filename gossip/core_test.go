package gossip

import (
	"testing"
	"time"
)

func TestOnlyACoreThatWaitsAsksForFrequentTicks(t *testing.T) {
	m := &mixedCluster{t: t}
	n := m.start(false)
	wantFrequentTicks := func(state string, want bool) {
		t.Helper()
		if pause := n.Next() - m.now; (pause <= TickWithin) != want {
			t.Errorf("%s wants its next tick after %v; want frequent ticks: %v", state, pause, want)
		}
	}

	m.seedFails = true
	m.run(100 * time.Millisecond)
	wantFrequentTicks("a starting node", true)

	m.seedFails = false
	n.MarkFirstNode()
	writer := m.start(false)
	m.awaitList(writer)
	m.run(10 * time.Second)
	wantFrequentTicks("an idle node", false)

	m.loses = func(_ mixedNode, message Message) bool { return carriesRecords(message) }
	m.logOut(writer)
	m.run(time.Second)
	wantFrequentTicks("a node that lacks a record", true)
}
