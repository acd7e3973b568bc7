package gossip

import (
	"testing"
	"time"

	"rescind"
	"rescind/internal/protocol/recordfmt"
)

// acksIn returns the position up to which r acknowledges a peer's stream, or zero.
func acksIn(r Ready, to Origin) (at Position) {
	for _, out := range r.Send {
		if a, ok := out.Message.Body.(*Ack); ok && out.To == to {
			at = a.At
		}
	}
	return at
}

// committed makes all waiting state durable.
func committed(c *Core, now time.Duration) (*Commit, Ready) {
	commit := c.Ready(now).Commit
	for i := time.Duration(1); i < 3 && commit == nil; i++ { // Records from peers wait briefly before their commit.
		commit = c.Ready(now + i*gather).Commit
	}
	c.Advance()
	return commit, c.Ready(now + 3*gather)
}

// Rule W1: records are not acknowledged while the earlier epochs of their origin are missing, even if the records are
// on disk. Once those epochs arrive, the watermark is stored before it is acknowledged.
func TestNoAcknowledgementWithoutABase(t *testing.T) {
	c := New(Config{Origin: 2, Epoch: 20, ForgetAfter: time.Hour}, 0, 0)
	rec := []rescind.Record{
		{Digest: recordfmt.MakeDigest(rescind.ScopeJTI, 1, 1<<8), IssuedBefore: rescind.Ever, ExpiresAt: 1 << 41},
	}
	c.Step(0, Message{From: 1, Epoch: 5, Body: &Heartbeat{N: 1, Head: 1, Previous: pos(4, 9)}})
	c.peers.get(1).admission.admit() // as if the peer had echoed this node
	c.Step(0, Message{From: 1, Epoch: 5, Body: &Batch{First: 1, Head: 1, Records: rec}})
	commit, after := committed(c, time.Second)
	if commit == nil || len(commit.Records) != 1 || len(commit.Watermarks) != 0 {
		t.Fatalf("commit %+v", commit)
	}
	if at := acksIn(after, 1); at != (Position{}) {
		t.Errorf("acknowledged %v of an epoch without a base", at)
	}
	for _, v := range c.membership.vector(time.Second) {
		if v.Origin == 1 && (v.Based || v.At != pos(5, 1)) {
			t.Errorf("tells %+v", v)
		}
	}
	c.adoptEntry(time.Second, c.peers.get(1), VectorEntry{Origin: 1, At: pos(4, 9), Based: true})
	commit, after = committed(c, time.Second)
	if commit == nil || commit.Watermarks[1] != (pos(5, 1)) {
		t.Fatalf("with the base: commit %+v", commit)
	}
	if at := acksIn(after, 1); at != (pos(5, 1)) {
		t.Errorf("with the base: acknowledged %v", at)
	}
}

// Rule W2: an entry does not go back when the origin recovers more of its earlier epochs, when it then starts a new
// epoch, or when this node restarts in between.
func TestVectorNeverGoesBack(t *testing.T) {
	for _, restart := range []bool{false, true} {
		cfg := Config{Origin: 2, Epoch: 20, ForgetAfter: time.Hour}
		c := New(cfg, 0, 0)
		c.Step(0, Message{From: 1, Epoch: 5, Body: &Heartbeat{N: 1}})
		c.peers.get(1).admission.admit()
		c.Step(0, Message{From: 1, Epoch: 5, Body: &Batch{First: 1, Head: 3, Records: make([]rescind.Record, 3)}})
		_, after := committed(c, time.Second)
		if at := acksIn(after, 1); at != (pos(5, 3)) {
			t.Fatalf("acknowledged %v", at)
		}
		// The origin was rolled back, and has recovered its earlier epochs.
		c.Step(time.Second, Message{From: 1, Epoch: 5, Body: &Heartbeat{N: 2, Head: 3, Previous: pos(4, 7)}})
		if restart {
			cfg.Epoch, cfg.Watermarks = 21, map[Origin]Position{1: pos(5, 3)}
			c = New(cfg, time.Second, 0)
		}
		c.Step(time.Second, Message{From: 1, Epoch: 6, Body: &Heartbeat{N: 1, Previous: pos(5, 3)}})
		if h := heldOf(t, c, 1); h.Entry.Before(pos(5, 3)) {
			t.Errorf("restart %v: says %+v", restart, h)
		}
		commit, _ := committed(c, 5*time.Second)
		if commit != nil && commit.Watermarks[1] != (Position{}) && commit.Watermarks[1].Before(pos(5, 3)) {
			t.Errorf("restart %v: stores %v", restart, commit.Watermarks[1])
		}
	}
}

// Release 0.15 names the peers that it wants an acknowledgement from, and its MACs cover those names.
func TestABatchThatNamesOtherConfirmersIsAcknowledged(t *testing.T) {
	const now = 2 * time.Second
	a, b := twoWithKeys(t)
	a.Ready(now)
	records := freshRecords(0, 1)
	a.own.extend(records)
	a.out.broadcastBatch(&Batch{First: 1, Head: 1, Records: records, Confirmers: []Origin{7, 9}})

	exchange(t, now, a, b)
	if _, r := committed(b, now); acksIn(r, a.cfg.Origin).Seq != 1 {
		t.Errorf("the receiver sends %+v, want an acknowledgement of record 1", r.Send)
	}
}
