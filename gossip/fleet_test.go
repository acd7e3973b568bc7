package gossip

import (
	"testing"
	"time"

	"rescind"
	"rescind/gossip/internal/wire"
)

// largeFleet is a database in which many replicas are registered.
type largeFleet struct {
	registered map[Origin]bool // These origins of the test count as registered.
}

func (f largeFleet) IsRegistered(origin uint64) bool { return f.registered[Origin(origin)] }

func (largeFleet) IsLarge() bool                           { return true }
func (largeFleet) ClockOff() (time.Duration, bool)         { return 0, false }
func (largeFleet) ClockLead() (time.Duration, bool)        { return 0, false }
func (largeFleet) Unacknowledged() (map[Origin]bool, bool) { return nil, false }

// fleetMember is a replica of a large fleet that has loaded its list, and has not ticked yet.
type fleetMember struct {
	*Core
	now        time.Duration
	heartbeats uint64
}

const (
	earlierRelease Origin = iota + 2 // This registered replica needs heartbeats.
	knownReplica                     // This registered replica needs none.
	unknownReplica                   // This replica needs none, and is not known to be registered.
)

func newFleetMember() *fleetMember {
	m := &fleetMember{now: time.Hour}
	m.Core = New(Config{Origin: 1, Epoch: 1, ForgetAfter: time.Minute, Complete: true}, m.now, m.wallClock())
	m.SetHurry(false)
	m.MarkFirstNode()
	m.Core.SharedLog().SetDatabase(largeFleet{registered: map[Origin]bool{earlierRelease: true, knownReplica: true}})
	return m
}

func (m *fleetMember) wallClock() rescind.Millis {
	return rescind.MillisOf(time.Unix(1_800_000_000, 0).Add(m.now))
}

func (m *fleetMember) receiveHeartbeat(from Origin) {
	m.heartbeats++
	b := &Heartbeat{N: m.heartbeats, Name: from.String(), Synced: true, Clock: m.wallClock()}
	if from != earlierRelease {
		b.SetPurpose(wire.ForOthers)
	}
	m.Step(m.now, Message{From: from, Epoch: 1, Clock: m.wallClock(), Body: b})
}

// tick advances the time. It returns how many heartbeats have gone to each receiver, where 0 stands for all, and
// whether one of them asks the fleet for heartbeats.
func (m *fleetMember) tick() (sent map[Origin]int, wakesFleet bool) {
	m.now += HeartbeatEvery
	m.Tick(m.now, m.wallClock())

	sent = map[Origin]int{}
	for _, out := range m.Ready(m.now).Send {
		if b, isHeartbeat := out.Message.Body.(*Heartbeat); isHeartbeat {
			sent[out.To]++
			wakesFleet = wakesFleet || b.Purpose() != wire.ForOthers
		}
	}
	return sent, wakesFleet
}

func TestAStartingReplicaDoesNotWakeALargeFleet(t *testing.T) {
	for _, from := range []Origin{earlierRelease, knownReplica} {
		m := newFleetMember()
		m.receiveHeartbeat(from)
		if sent, wakesFleet := m.tick(); wakesFleet {
			t.Errorf("after a heartbeat of %v, the replica has asked for heartbeats; it has sent %v", from, sent)
		}
	}
}

func TestReplicasOfALargeFleetGreetOnlyThoseThatNeedHeartbeats(t *testing.T) {
	m := newFleetMember()
	m.tick()
	m.receiveHeartbeat(earlierRelease)
	m.receiveHeartbeat(knownReplica)
	if sent, _ := m.tick(); sent[earlierRelease] != 1 || sent[knownReplica] != 0 {
		t.Errorf("the replica has sent these heartbeats: %v", sent)
	}
}

func TestAnUnknownReplicaWakesALargeFleetOnlyIfItStaysUnknown(t *testing.T) {
	m := newFleetMember()
	m.tick()
	for deadline := m.now + lookedUpWithin - HeartbeatEvery; m.now < deadline; {
		m.receiveHeartbeat(unknownReplica)
		if _, wakesFleet := m.tick(); wakesFleet {
			t.Fatal("the replica has asked for heartbeats before it could read the registration")
		}
	}

	for range 2 * wire.MaxSlowdown / HeartbeatEvery {
		m.receiveHeartbeat(unknownReplica)
		if _, wakesFleet := m.tick(); wakesFleet {
			return
		}
	}
	t.Error("the replica never asks for the heartbeats of a member with another store")
}

func TestAnOutageResumesOnlyTheReplicasOwnHeartbeats(t *testing.T) {
	m := newFleetMember()
	m.tick()
	m.SharedLog().SetOutage(m.now - time.Second)
	m.Tick(m.now, m.wallClock())
	sent := m.Ready(m.now).Send
	if len(sent) != 1 {
		t.Fatalf("the replica sends %d messages, want one heartbeat", len(sent))
	}
	b := sent[0].Message.Body.(*Heartbeat)
	if length, _ := b.Outage(); length != time.Second || b.Purpose() != wire.ForOthers {
		t.Errorf("the heartbeat reports an outage of %v, and has the purpose %v", length, b.Purpose())
	}

	m.SharedLog().SetOutage(0)
	if sent, _ := m.tick(); len(sent) > 0 {
		t.Errorf("after the outage, the replica sends the heartbeats %v", sent)
	}
}

// Such a heartbeat may be a replay, or may have been on its way for any time.
func TestAnOutageWithoutAnEchoIsNoAnswer(t *testing.T) {
	m := newFleetMember()
	m.SharedLog().SetOutage(m.now - time.Second)
	m.tick()
	b := &Heartbeat{N: 1, Name: "peer", Synced: true, Clock: m.wallClock()}
	b.SetOutage(time.Second, true)
	m.Step(m.now, Message{From: knownReplica, Epoch: 1, Clock: m.wallClock(), Body: b})
	if m.peers.get(knownReplica) == nil || m.SharedLog().OutageOf(knownReplica) != (OutageReport{}) {
		t.Errorf("the peer is unknown, or has the report %+v", m.SharedLog().OutageOf(knownReplica))
	}
}

func TestQuietReplicaKeepsALoggedPositionUntilItMeetsTheWriter(t *testing.T) {
	m := newFleetMember()
	m.tick()
	m.SharedLog().ReportRead(m.now, m.now, map[Origin]Position{earlierRelease: pos(1, 3)})
	if peers := len(m.peers.all()); peers != 0 {
		t.Errorf("a read of the log has given a quiet replica %d peers", peers)
	}

	m.receiveHeartbeat(earlierRelease)
	if held := heldOf(t, m.Core, earlierRelease); !held.Covers(pos(1, 3)) {
		t.Errorf("after the writer's heartbeat, the replica holds %+v, want the log's position", held)
	}
}
