package gossip

import "testing"

func TestDeprecatedConfig(t *testing.T) {
	at := Position{Epoch: 3}
	c := New(Config{Origin: 1, Epoch: 1, BeatViews: 2, Frontiers: map[Origin]Position{2: at}}, 0, 1)
	if c.cfg.HeartbeatViews != 2 || c.cfg.Watermarks[2] != at {
		t.Errorf("HeartbeatViews is %d, and Watermarks is %v", c.cfg.HeartbeatViews, c.cfg.Watermarks)
	}
}
