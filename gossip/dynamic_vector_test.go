package gossip

import (
	"testing"
	"time"
)

func TestRotationCoversEveryStream(t *testing.T) {
	const streams, perHeartbeat = 10, 4
	cfg := Config{Origin: 99, Epoch: 1, ForgetAfter: time.Hour, HeartbeatEntries: perHeartbeat}
	cfg.Watermarks = map[Origin]Position{}
	for o := range Origin(streams) {
		cfg.Watermarks[o+1] = pos(1, 1)
	}
	c := New(cfg, 0, 0)
	var coverage vectorCoverage
	seen := map[Origin]bool{}
	for range streams {
		b := &Heartbeat{}
		c.membership.fillVector(0, 0, b)
		if len(b.Vector) != 1+perHeartbeat || b.Vector[0].Origin != cfg.Origin {
			t.Fatalf("a heartbeat carries %+v", b.Vector)
		}
		for _, v := range b.Vector[1:] {
			seen[v.Origin] = covers(b, v.Origin)
		}
		if coverage.observe(b, true); coverage.isFull() {
			break
		}
	}
	for o := range cfg.Watermarks {
		if !coverage.isFull() || !seen[o] {
			t.Errorf("stream %d: seen is %v, and the ring is closed: %v", o, seen[o], coverage.isFull())
		}
	}
}
