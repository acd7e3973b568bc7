package gossip

import (
	"testing"
	"time"

	"rescind/gossip/internal/wire"
)

func TestReplayedHeartbeatRevivesNoPeer(t *testing.T) {
	l := lastHeardAt(time.Minute)
	l.remove()
	if l.heardDirectly(time.Hour, time.Second, false); !l.isRemoved() || l.wasMet() || l.lastHeard() != time.Minute {
		t.Errorf("after an old heartbeat: %+v", l)
	}
	if l.heardDirectly(time.Hour, time.Hour, false); l.isRemoved() || !l.wasMet() || l.silence(time.Hour) != 0 {
		t.Errorf("after a fresh heartbeat: %+v", l)
	}
}

func TestOnlyAGuessIsReplacedByAnOlderReport(t *testing.T) {
	const now = time.Hour
	l := presumedAlive(now)
	for _, step := range []struct{ reported, want time.Duration }{
		{wire.AgeUnknown, wire.AgeUnknown},
		{time.Minute, time.Minute},
		{2 * time.Minute, time.Minute},
		{time.Second, time.Second},
	} {
		if l.heardIndirectly(now, step.reported); l.age(now) != step.want {
			t.Errorf("after a report of %v, the age is %v, want %v", step.reported, l.age(now), step.want)
		}
	}
}
