package gossip

import (
	"testing"
	"time"

	"rescind"
	"rescind/internal/recordfmt"
)

func TestEffectiveSendTime(t *testing.T) {
	c := withPeers()
	const forgetAfter = 30 * time.Minute
	for offset, wantAge := range map[time.Duration]time.Duration{
		0: 0, -rescind.MaxClockSkew: 0, rescind.MaxClockSkew: 0,
		-10 * time.Minute: 10 * time.Minute, 10 * time.Minute: 10 * time.Minute, -24 * time.Hour: forgetAfter + 1,
	} {
		at, fresh := c.replay.effectiveSendTime(machineTime, Message{Clock: c.wall.at(machineTime).Add(offset)}, forgetAfter)
		if machineTime-at != wantAge || fresh != (wantAge == 0) {
			t.Errorf("timestamp off by %v: age = %v, fresh = %v", offset, machineTime-at, fresh)
		}
	}
}

func TestReplayGuardLimitsEachPeerSeparately(t *testing.T) {
	c := withPeers(1, 2)
	g, greedy := c.replay, c.peers.get(1)
	if g.admitRequest(machineTime, greedy, 4, true) || g.admitRequest(machineTime, greedy, 5, false) {
		t.Error("a request from an old epoch or with an old timestamp was admitted")
	}
	if !g.admitRequest(machineTime, greedy, 5, true) {
		t.Fatal("the first fresh request was refused")
	}
	g.reply(1, &Supply{}, answerBurst/recordfmt.Size)
	if g.admitRequest(machineTime, greedy, 5, true) || !g.admitRequest(machineTime, c.peers.get(2), 5, true) {
		t.Error("the exhausted budget does not affect exactly its own peer")
	}
	if !g.admitRequest(machineTime+time.Second, greedy, 5, true) {
		t.Error("the budget does not refill")
	}
	if want := (Replayed{Undated: 2, Deferred: 1}); g.stats != want {
		t.Errorf("stats = %+v, want %+v", g.stats, want)
	}
}
