package gossip

import (
	"slices"
	"testing"
)

// withGap returns a Core that lacks the records 1..3 of origin 1. Origin 2 holds them, and origin 3 does not.
func withGap() *Core {
	c := withPeers(1, 2, 3)
	c.Step(machineTime, Message{From: 1, Epoch: 5, Body: &Heartbeat{N: 2, Head: 3}})
	c.Step(machineTime, Message{From: 2, Epoch: 5, Body: &Heartbeat{
		N: 2, Vector: []VectorEntry{{Origin: 1, At: Position{Epoch: 5, Seq: 3}, Based: true}},
	}})
	c.repair.tick(machineTime)
	return c
}

func TestRepairerAsksTheHoldersInTurn(t *testing.T) {
	c := withGap()
	c.repair.tick(machineTime + repairAfter - 1)
	if early, _ := drainBodies[*RangeRequest](c.out); len(early) > 0 {
		t.Fatal("the repairer did not wait for other transports")
	}
	for now := machineTime + repairAfter; now <= machineTime+repairAfter+3*retryFirst; now += TickWithin {
		c.repair.tick(now)
	}
	requests, to := drainBodies[*RangeRequest](c.out)
	if !slices.Equal(to, []Origin{1, 2, 1}) {
		t.Fatalf("asked %v, want 1, 2, 1", to)
	}
	if want := (RangeRequest{Origin: 1, Epoch: 5, From: 1, To: 3}); *requests[0] != want {
		t.Errorf("request = %+v, want %+v", *requests[0], want)
	}
}

func TestRepairerTrustsOnlyRequestedRecords(t *testing.T) {
	c := withGap()
	now := machineTime + repairAfter + retryFirst
	c.repair.tick(now - retryFirst)
	c.repair.tick(now)
	for name, tc := range map[string]struct {
		sender  Origin
		records int
		want    bool
	}{
		"the origin": {1, 3, true}, "a holder that was asked": {2, 3, true},
		"a peer that was not asked": {3, 3, false}, "records beyond the stream": {2, 4, false},
	} {
		reply := &RangeReply{Origin: 1, Epoch: 5, From: 1, Records: blankRecords(tc.records)}
		if _, trusted := c.repair.stepReply(now, c.peers.get(tc.sender), reply); trusted != tc.want {
			t.Errorf("%s: trusted = %v", name, trusted)
		}
	}
	gone := &RangeReply{Origin: 1, Epoch: 5, From: 1, Gone: true}
	if c.repair.stepReply(now, c.peers.get(2), gone); len(c.snapshot.peersNeedingSnapshot()) != 0 {
		t.Error("a third party forced a snapshot while the origin may still answer")
	}
	if c.repair.stepReply(now, c.peers.get(1), gone); len(c.snapshot.peersNeedingSnapshot()) != 1 {
		t.Error("the stream needs no snapshot although its origin has dropped the records")
	}
}
