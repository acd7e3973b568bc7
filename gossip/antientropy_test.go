package gossip

import (
	"testing"
	"time"

	"rescind"
)

// verifying returns a Core that has downloaded a snapshot from peer 1, and has started a round to verify it.
func verifying(t *testing.T) (*Core, Comparison) {
	t.Helper()
	c := withPeers(1, 2)
	for _, p := range c.peers.all() {
		p.current.echo.record(echo{}, false)
	}
	c.antiEntropy.snapshotInstalled(machineTime, 1)
	c.antiEntropy.tick(machineTime)
	steps := c.out.drain().Compares
	if len(steps) != 1 || steps[0].with != 2 {
		t.Fatalf("steps = %+v, want one with the peer that was not the source", steps)
	}
	return c, steps[0]
}

func TestAntiEntropyVerifiesByTheReplyToItsOwnRound(t *testing.T) {
	c, first := verifying(t)
	a := c.antiEntropy
	a.step(machineTime, c.peers.get(1), &Compare{Round: first.round, Hop: 1})
	a.step(machineTime, c.peers.get(2), &Compare{Round: first.round - 1, Hop: 1})
	if !a.isVerifying() || !a.isBusy() {
		t.Fatal("a reply from another peer or round ended the round")
	}
	if !a.step(machineTime, c.peers.get(2), &Compare{Round: first.round, Hop: 1}) || a.isVerifying() {
		t.Error("equal checksums did not verify the snapshot")
	}
	if want := (CompareStats{Equal: 1}); a.stats != want {
		t.Errorf("stats = %+v, want %+v", a.stats, want)
	}
}

func TestAntiEntropyDemotesAPeerThatDoesNotAnswer(t *testing.T) {
	c, _ := verifying(t)
	now := machineTime + compareWithin
	for _, o := range []Origin{1, 2} {
		c.Step(now, Message{From: o, Epoch: 5, Body: &Heartbeat{N: 2}})
	}
	c.antiEntropy.tick(now)
	if steps := c.out.drain().Compares; len(steps) != 1 || steps[0].with != 1 {
		t.Errorf("steps = %+v, want one with peer 1", steps)
	}
	if got := c.Stats().Compared.Unanswered; got != 1 {
		t.Errorf("unanswered rounds = %d, want 1", got)
	}
}

func TestSuspectQueueDelaysDeduplicatesAndIsBounded(t *testing.T) {
	var q suspectQueue
	nth := func(n int) difference { return difference{record: rescind.Record{ExpiresAt: rescind.Millis(n)}} }
	for n := range maxSuspects {
		q.add(0, nth(n))
	}
	if !q.add(time.Second, nth(0)) || q.add(time.Second, nth(maxSuspects)) {
		t.Error("a full queue must accept a known difference and refuse a new one")
	}
	if early, due := len(q.takeDue(settle-1)), len(q.takeDue(settle)); early != 0 || due != maxSuspects {
		t.Errorf("took %d early and %d on time, want 0 and %d", early, due, maxSuspects)
	}
	if !q.isEmpty() {
		t.Error("the queue held a difference twice")
	}
}

// The version vectors omit a replica that came and went during a partition, so only anti-entropy finds its logout.
func TestReplicaComparesFirstWithAHolderThatHasReturned(t *testing.T) {
	m := &mixedCluster{t: t}
	for range 5 {
		m.awaitList(m.start(true))
	}
	returning := m.nodes[2]
	m.isolated = returning
	m.run(10 * time.Second)
	returning.set.Merge(freshRecords(1, 1)[0])
	m.isolated = mixedNode{}
	m.run(time.Second)
	for _, n := range m.nodes {
		if got := n.antiEntropy.round.with; n != returning && got != returning.cfg.Origin {
			t.Errorf("%s has not compared with the holder that has returned", n.cfg.Name)
		}
	}
}
