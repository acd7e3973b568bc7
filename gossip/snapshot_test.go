package gossip

import (
	"maps"
	"testing"

	"rescind"
)

func TestSnapshotReturnsTheLowestVectorOfItsParts(t *testing.T) {
	c := withPeers(1, 2)
	s, source := c.snapshot, c.peers.get(1)
	entry := func(o Origin, seq uint64) VectorEntry {
		return VectorEntry{Origin: o, At: Position{Epoch: 5, Seq: seq}, Based: true}
	}
	middle := rescind.Digest{Hi: 1}
	first := &StateReply{Next: middle, Views: []VectorEntry{entry(1, 3), entry(2, 9), entry(3, 1)}}
	last := &StateReply{Cursor: middle, Done: true, Views: []VectorEntry{entry(1, 7), entry(2, 8), entry(4, 1)}}

	s.start(machineTime, 1)
	if _, done := s.stepReply(machineTime, source, last, false); done {
		t.Fatal("the download skipped its first part")
	}
	s.stepReply(machineTime, source, first, false)
	if _, done := s.stepReply(machineTime, c.peers.get(2), last, false); done {
		t.Fatal("the download accepted a part from a peer that was not asked")
	}
	vector, done := s.stepReply(machineTime, source, last, false)
	if !done || s.isActive() {
		t.Fatal("the last part did not end the download")
	}
	if want := (map[Origin]VectorEntry{1: entry(1, 3), 2: entry(2, 8)}); !maps.Equal(vector, want) {
		t.Errorf("vector = %v, want %v", vector, want)
	}
}

func TestSnapshotContinuesWithAnotherSource(t *testing.T) {
	c := withPeers()
	for _, o := range []Origin{1, 2} { // Each peer has an earlier epoch that this node lacks.
		c.Step(machineTime, Message{From: o, Epoch: 5, Body: &Heartbeat{N: 1, Previous: Position{Epoch: 4, Seq: 1}}})
	}
	s, middle := c.snapshot, rescind.Digest{Hi: 1}
	s.tick(machineTime, Position{})
	s.stepReply(machineTime, c.peers.get(1), &StateReply{Next: middle}, false)
	c.out.drain()

	s.tick(machineTime+snapshotRetry, Position{})
	requests, to := drainBodies[*StateRequest](c.out)
	if len(to) != 1 || to[0] != 2 || requests[0].Cursor != middle {
		t.Fatalf("after the time-out: asked %v for %v, want peer 2 at the same cursor", to, requests)
	}
	if s.tick(machineTime+2*snapshotRetry, Position{}); s.isActive() {
		t.Error("the download continues although no source is reachable")
	}
}
