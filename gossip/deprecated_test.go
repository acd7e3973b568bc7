package gossip

import "testing"

func TestDeprecatedConfig(t *testing.T) {
	at := Position{Epoch: 3}
	c := New(Config{Origin: 1, Epoch: 1, BeatViews: 2, Frontiers: map[Origin]Position{2: at}}, 0, 1)
	if c.cfg.HeartbeatViews != 2 || c.cfg.Watermarks[2] != at {
		t.Errorf("HeartbeatViews is %d, and Watermarks is %v", c.cfg.HeartbeatViews, c.cfg.Watermarks)
	}
}

func TestDeprecatedNames(t *testing.T) {
	stored := RollState{List: 3, Names: []string{"a"}}.Encode()
	if got, err := DecodeRollState(stored); err != nil || got.List != 3 {
		t.Errorf("DecodeRollState returns %+v, %v", got, err)
	}
	c := New(Config{Origin: 1, Epoch: 1}, 0, 1)
	c.Found()
	if state := c.Standing(0, Surroundings{}); !state.Ready() {
		t.Errorf("the state after Found is %v", state)
	}
}
