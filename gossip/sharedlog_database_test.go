package gossip

import (
	"testing"
	"time"

	"rescind/internal/protocol/fleet"
)

func TestQuietReplicaKeepsALoggedPositionUntilItMeetsTheWriter(t *testing.T) {
	m := newFleetMember()
	m.tick()
	m.SharedLog().Vouch(m.now, m.now, map[Origin]Position{earlierRelease: pos(1, 3)})
	if peers := len(m.peers.all()); peers != 0 {
		t.Errorf("a read of the log has given a quiet replica %d peers", peers)
	}

	m.receiveHeartbeat(earlierRelease)
	if held := heldOf(t, m.Core, earlierRelease); !held.Covers(pos(1, 3)) {
		t.Errorf("after the writer's heartbeat, the replica holds %+v, want the log's position", held)
	}
}

func TestOnlyARegisteredPeerCountsAsAWriterBeforeItsFirstRow(t *testing.T) {
	const peer = 2
	for name, c := range map[string]struct {
		database   fleet.Replica
		wantCommit bool
	}{
		"registered":     {database: largeFleet{registered: map[Origin]bool{peer: true}}},
		"not registered": {database: largeFleet{}, wantCommit: true},
		"no database":    {wantCommit: true},
	} {
		core := New(Config{Origin: 1, Epoch: 1, ForgetAfter: time.Minute}, 0, 0)
		if c.database != nil {
			core.SharedLog().SetDatabase(c.database)
		}
		now := time.Second
		core.SharedLog().Vouch(now, now, nil)
		core.Step(now, Message{From: peer, Epoch: 1, Body: &Heartbeat{N: 1}})
		core.peers.get(peer).admission.admit() // as if the peer had echoed this node
		core.Step(now, Message{From: peer, Epoch: 1, Body: &Batch{First: 1, Head: 1, Records: numbered(0, 1)}})
		core.Ready(now)

		commit := core.Ready(now + gather).Commit
		if isCommitted := commit != nil && len(commit.Records) > 0; isCommitted != c.wantCommit {
			t.Errorf("%s: the node commits the peer's record: %t, want %t", name, isCommitted, c.wantCommit)
		}
	}
}
