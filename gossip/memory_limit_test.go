package gossip

import (
	"testing"
	"time"

	"rescind"
)

func TestOnlyReplicasInMemoryMakeAStartingReplicaSurplus(t *testing.T) {
	const now = time.Hour
	wall := rescind.MillisOf(time.Unix(1_800_000_000, 0))

	for _, areInMemory := range []bool{true, false} {
		c := New(Config{Origin: 1, Epoch: 1, ForgetAfter: time.Minute, MaxMembers: 2, Memory: &Memory{}}, now, wall)
		for _, holder := range []Origin{2, 3} {
			b := &Heartbeat{N: 1, Synced: true, Clock: wall, ListStart: Always, InMemory: areInMemory}
			b.JoinsMemory = !areInMemory
			c.Step(now, Message{From: holder, Epoch: 1, Clock: wall, Body: b})
		}
		if len(c.Members(now)) != 2 {
			t.Fatalf("the replica knows %d of its two peers", len(c.Members(now)))
		}

		if isSurplus := c.Standing(now, ReadinessInput{}) == StateFull; isSurplus != areInMemory {
			t.Errorf("the holders are in memory: %t; the replica is surplus: %t", areInMemory, isSurplus)
		}
	}
}
