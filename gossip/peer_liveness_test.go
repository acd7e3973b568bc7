package gossip

import (
	"testing"
	"time"

	"rescind/gossip/internal/wire"
)

func TestReplayedHeartbeatRevivesNoPeer(t *testing.T) {
	l := lastSeenAt(time.Minute)
	l.remove()
	if l.seenDirectly(time.Hour, time.Second, false); !l.isRemoved() || l.wasMet() || l.lastSeen() != time.Minute {
		t.Errorf("after an old heartbeat: %+v", l)
	}
	if l.seenDirectly(time.Hour, time.Hour, false); l.isRemoved() || !l.wasMet() || l.silence(time.Hour) != 0 {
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
		if l.seenIndirectly(now, step.reported); l.age(now) != step.want {
			t.Errorf("after a report of %v, the age is %v, want %v", step.reported, l.age(now), step.want)
		}
	}
}
