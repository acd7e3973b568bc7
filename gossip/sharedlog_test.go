package gossip

import (
	"testing"
	"time"

	"rescind"
	"rescind/internal/protocol/fleet"
)

func TestHeartbeatsSlowDownOnlyAmongWritersOfTheSharedLog(t *testing.T) {
	const peers = 9
	for _, tt := range []struct {
		name             string
		writers          int
		isRelaxed, slows bool
	}{
		{"all write to the log", peers, true, true},
		{"one has another store", peers - 1, true, false},
		{"the caller has not allowed it", peers, false, false},
	} {
		c := New(Config{Origin: 100, Epoch: 1, ForgetAfter: time.Minute}, 0, 0)
		c.MarkFirstNode()
		if tt.isRelaxed {
			c.SetHurry(false)
		}
		now, positions := time.Second, map[Origin]Position{}
		for o := Origin(1); o <= peers; o++ {
			c.Step(now, Message{From: o, Epoch: 1, Body: &Heartbeat{N: 1, Synced: true, Patient: true}})
			c.peers.get(o).bound.advance(now)
			if int(o) <= tt.writers {
				positions[o] = pos(1, 0)
			}
		}
		c.SharedLog().ReportRead(now, now, positions)
		c.Tick(now, 0)
		if slows := c.heartbeats.pace.slowdown > 0; slows != tt.slows {
			t.Errorf("%s: the heartbeats slow down: %t, want %t", tt.name, slows, tt.slows)
		}
	}
}

// The records of a peer that writes to the shared log are acknowledged at once and never committed. The records of
// other peers are committed.
func TestReportRead(t *testing.T) {
	c := New(Config{Origin: 2, Epoch: 20, ForgetAfter: time.Minute}, 0, 0)
	c.SharedLog().ReportRead(time.Second, 900*time.Millisecond, map[Origin]Position{1: pos(5, 3), 2: pos(20, 9)})
	if h := heldOf(t, c, 1); !h.Covers(pos(5, 3)) || h.Covers(pos(5, 4)) {
		t.Errorf("held after the log was read: %+v", h)
	}
	if len(c.Members(time.Second)) != 0 {
		t.Error("a member is listed that was never heard")
	}
	if asOf, known := c.Staleness(time.Second); !known || asOf != time.Second {
		t.Errorf("staleness as of %v, %v: nobody is listed", asOf, known)
	}
	now := 10 * time.Second
	c.Step(now, Message{From: 1, Epoch: 5, Body: &Heartbeat{N: 1, Name: "one", Head: 5}})
	c.Step(now, Message{From: 1, Epoch: 5, Body: &Batch{First: 4, Head: 5, Records: make([]rescind.Record, 2)}})
	r := c.Ready(now)
	if r.Commit != nil || r.Due != 0 || len(r.Apply) != 2 {
		t.Errorf("records of the log's: commit %+v, %d applied", r.Commit, len(r.Apply))
	}
	acked := Position{}
	for _, out := range r.Send {
		if a, ok := out.Message.Body.(*Ack); ok && out.To == 1 {
			acked = a.At
		}
	}
	if acked != (pos(5, 5)) {
		t.Errorf("acknowledged up to %v", acked)
	}
	if asOf, known := c.Staleness(now); !known || asOf != 900*time.Millisecond {
		t.Errorf("staleness as of %v, %v; the log was read as of 900ms", asOf, known)
	}
	c.SharedLog().ReportRead(now, now-time.Second, map[Origin]Position{1: pos(5, 5)})
	if asOf, known := c.Staleness(now); !known || asOf != now-time.Second {
		t.Errorf("staleness as of %v, %v; the log was read a second ago", asOf, known)
	}

	c.Step(now, Message{From: 3, Epoch: 7, Body: &Heartbeat{N: 1, Head: 1}})
	c.peers.get(3).admission.admit() // as if the peer had echoed this node
	c.Step(now, Message{From: 3, Epoch: 7, Body: &Batch{First: 1, Head: 1, Records: make([]rescind.Record, 1)}})
	if r := c.Ready(now + gather); r.Commit != nil {
		t.Errorf("commit %+v before others were gathered", r.Commit)
	}
	r = c.Ready(now + 2*gather)
	if r.Commit == nil || len(r.Commit.Records) != 1 || r.Commit.Watermarks[3] != (pos(7, 1)) ||
		len(r.Commit.Watermarks) != 1 {
		t.Errorf("a record of a member with a disk: commit %+v", r.Commit)
	}
	c.Advance()

	// In a later epoch with its own disk, the peer is an ordinary member.
	now += 2 * gather
	c.Step(now, Message{From: 1, Epoch: 6, Body: &Heartbeat{N: 1}})
	c.Step(now, Message{From: 1, Epoch: 6, Body: &Batch{First: 1, Head: 1, Records: make([]rescind.Record, 1)}})
	c.SharedLog().ReportRead(now, now, map[Origin]Position{1: pos(5, 9)})
	c.Ready(now)
	if r := c.Ready(now + gather); r.Commit == nil || len(r.Commit.Records) != 1 {
		t.Errorf("a record of a later epoch: commit %+v", r.Commit)
	}
}

// Records that the shared log supplies need no repair.
func TestReportReadFillsGaps(t *testing.T) {
	c := New(Config{Origin: 2, Epoch: 20, ForgetAfter: time.Minute}, 0, 0)
	c.Step(0, Message{From: 1, Epoch: 5, Body: &Heartbeat{N: 1, Name: "one", Head: 9}})
	c.Step(0, Message{From: 1, Epoch: 5, Body: &Batch{First: 8, Head: 9, Records: make([]rescind.Record, 2)}})
	if m := c.Members(0); len(m) != 1 || m[0].Behind != 9 {
		t.Fatalf("members %+v", m)
	}
	c.SharedLog().ReportRead(0, 0, map[Origin]Position{1: pos(5, 7)})
	if m := c.Members(0); m[0].Behind != 0 {
		t.Errorf("members %+v", m)
	}
}

// Only a bounded number of former origins is remembered, and a forgotten origin does not return with each read of the
// log.
func TestReportReadOfManyOrigins(t *testing.T) {
	c := New(Config{Origin: 2000, Epoch: 20, ForgetAfter: time.Minute}, 0, 0)
	dead := map[Origin]Position{}
	for o := range Origin(300) {
		dead[o+1] = pos(uint64(o)+1, 1)
	}
	forgotten := 0
	for now := time.Duration(0); now < time.Minute; now += time.Second {
		c.SharedLog().ReportRead(now, now, dead)
		c.Tick(now, 0)
		r := c.Ready(now)
		if r.Commit != nil {
			forgotten += len(r.Commit.Forget)
			c.Advance()
		}
	}
	if len(c.peers.byOrigin) > maxForgotten || forgotten > maxForgotten {
		t.Errorf("%d peers, %d forgotten", len(c.peers.byOrigin), forgotten)
	}
}

// Replicas in memory report a member's departure, but may lack that member's signed Leave.
func TestOriginKnownOnlyFromTheLogLeavesByReport(t *testing.T) {
	for _, isMet := range []bool{false, true} {
		c := New(Config{Origin: 2, Epoch: 20, ForgetAfter: time.Hour}, 0, 0)
		c.SharedLog().ReportRead(0, 0, map[Origin]Position{1: pos(5, 3)})
		if isMet {
			c.Step(0, Message{From: 1, Epoch: 5, Body: &Heartbeat{N: 1, Name: "one", Head: 3}})
		}
		report := VectorEntry{Origin: 1, At: pos(5, 3), Based: true, Left: true, Age: time.Minute}
		c.Step(time.Minute, Message{From: 3, Epoch: 7, Body: &Heartbeat{N: 1, Vector: []VectorEntry{report}}})
		if hasLeft := c.peers.get(1).hasLeft(); hasLeft == isMet {
			t.Errorf("the origin was met: %v; it has left: %v", isMet, hasLeft)
		}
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
		core.SharedLog().ReportRead(now, now, nil)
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

// A replica may be registered in the database, although it has never been a peer.
func TestAnUnknownReplicaHasReportedNoOutage(t *testing.T) {
	a, _ := twoWithKeys(t)
	if report := a.SharedLog().OutageOf(12345); report != (OutageReport{}) {
		t.Errorf("the report is %+v, want none", report)
	}
}
