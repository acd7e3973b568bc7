package gossip

import (
	"testing"
	"time"

	"rescind"
)

func TestCommitQueueReportsDurabilityOnlyAfterFinish(t *testing.T) {
	q := newCommitQueue(false)
	q.add(blankRecords(3))
	q.forget(7)
	q.markComplete()
	first := &Commit{Own: 3}
	q.start(machineTime, first)
	q.add(blankRecords(1))
	if len(first.Records) != 3 || len(first.Forget) != 1 || !first.Complete {
		t.Errorf("first commit = %+v", first)
	}
	if !q.isBusy() || q.durable() != 0 {
		t.Errorf("in flight: busy = %v, durable = %d", q.isBusy(), q.durable())
	}
	if q.finish(false) != first || q.durable() != 3 || q.finish(false) != nil {
		t.Errorf("finish did not return the commit exactly once; durable = %d", q.durable())
	}
	second := &Commit{Own: 3}
	q.start(machineTime, second)
	if len(second.Records) != 1 || len(second.Forget) != 0 || second.Complete {
		t.Errorf("the second commit repeats the first: %+v", second)
	}
}

func TestCommitQueueDefersMetadata(t *testing.T) {
	q := newCommitQueue(true)
	q.start(machineTime, &Commit{})
	q.finish(false)
	if q.hasWork(machineTime+metadataDelay, false, false) {
		t.Error("an idle queue wants to commit")
	}
	if q.hasWork(machineTime+metadataDelay-1, true, false) || !q.hasWork(machineTime+metadataDelay, true, false) {
		t.Error("metadata does not wait for exactly metadataDelay")
	}
	if !q.hasWork(machineTime, true, true) {
		t.Error("metadata waits although an acknowledgement depends on it")
	}
}

func TestFixedMembersCommitPeersRecordsAtOnceOnAnIdleDisk(t *testing.T) {
	members := &Membership{Names: []string{"a", "b", "c"}}
	q := New(Config{Origin: 9, Epoch: 5, Name: "a", ForgetAfter: time.Hour, Members: members}, 0, 0).commits
	q.start(machineTime, &Commit{})
	q.finish(false)
	q.add(blankRecords(1))
	if !q.delay(machineTime+gather/2, 0, false) || q.due() != machineTime+gather {
		t.Errorf("right after a commit, the next is due at %v", q.due()-machineTime)
	}
	if q.delay(machineTime+gather, 0, false) {
		t.Error("the commit is delayed beyond the time when it was due")
	}
	q.start(machineTime+gather, &Commit{})
	q.finish(false)
	q.add(blankRecords(1))
	if q.delay(machineTime+time.Second, 0, false) || q.due() != 0 {
		t.Error("a record waits although the disk has been idle")
	}
}

// Records from peers wait until Ready.Due, so that several share an fsync. A record of this node starts a commit at
// once, and that commit includes the waiting records.
func TestOthersRecordsGather(t *testing.T) {
	news := func(seq uint64) Message {
		return Message{From: 1, Epoch: 5, Body: &Batch{First: seq, Head: seq, Records: make([]rescind.Record, 1)}}
	}
	c := New(Config{Origin: 2, Epoch: 20}, 0, 0)
	c.Step(0, Message{From: 1, Epoch: 5, Body: &Heartbeat{N: 1}})
	c.Ready(0)
	c.Step(10*time.Millisecond, news(1))
	r := c.Ready(10 * time.Millisecond)
	if r.Commit != nil || r.Due != 10*time.Millisecond+gather || len(r.Apply) != 1 {
		t.Fatalf("a record of another: commit %v, due %v, %d applied", r.Commit, r.Due, len(r.Apply))
	}
	c.Step(r.Due-1, news(2))
	if again := c.Ready(r.Due - 1); again.Commit != nil || again.Due != r.Due {
		t.Fatalf("a second one puts the commit off: %v, due %v", again.Commit, again.Due)
	}
	due := c.Ready(r.Due)
	if due.Commit == nil || len(due.Commit.Records) != 2 || due.Due != 0 {
		t.Fatalf("at Due: commit %v, due %v", due.Commit, due.Due)
	}
	c.Advance()

	c.Step(20*time.Millisecond, news(3))
	c.Ready(20 * time.Millisecond)
	c.Propose(make([]rescind.Record, 1))
	if own := c.Ready(20 * time.Millisecond); own.Commit == nil || len(own.Commit.Records) != 2 ||
		own.Commit.Own != 1 || own.Due != 0 {
		t.Fatalf("with one of our own: commit %+v, due %v", own.Commit, own.Due)
	}
	c.Advance()

	c.Step(30*time.Millisecond, news(4))
	if next := c.Ready(30 * time.Millisecond); next.Commit != nil || next.Due != 30*time.Millisecond+gather {
		t.Fatalf("after one of our own, the next of another: commit %v, due %v", next.Commit, next.Due)
	}
}

func TestCommitsAreSpacedOnlyWhenManyPeersAreBusy(t *testing.T) {
	for _, c := range []struct {
		name        string
		peers       int
		writers     int           // in the previous commit
		after, want time.Duration // from its start to the next record, and to the next commit
	}{
		{"five members", 4, 2, 0, gather},
		{"twenty members, one busy peer", 19, 1, 0, gather},
		{"twenty members, two busy peers", 19, 2, 0, 19 * spacingPerPeer},
		{"twenty members after a pause", 19, 2, time.Second, time.Second + gather},
		{"a thousand members", 999, 2, 0, maxSpacing},
	} {
		t.Run(c.name, func(t *testing.T) {
			q := newCommitQueue(true)
			q.start(machineTime, &Commit{})
			q.noteWriters(c.writers, c.peers)
			q.finish(false)
			q.add(blankRecords(1))
			if !q.delay(machineTime+c.after, 0, false) || q.due() != machineTime+c.want {
				t.Errorf("the next commit is due after %v, want %v", q.due()-machineTime, c.want)
			}
			if q.delay(machineTime+c.after, 1, false) {
				t.Error("a record of this node waits")
			}
		})
	}
}

// The writers of a commit are the peers whose records it contains.
func TestCoreCountsTheWritersOfACommit(t *testing.T) {
	const peers, start = 8, 2 * metadataDelay
	for writers, want := range map[Origin]time.Duration{1: gather, 2: peers * spacingPerPeer} {
		c := New(Config{Origin: peers + 1, Epoch: 20}, 0, 0)
		for o := range Origin(peers) {
			c.Step(0, Message{From: o + 1, Epoch: 5, Body: &Heartbeat{N: 1}})
			c.peers.get(o + 1).admission.admit()
		}
		committed(c, metadataDelay) // stores the first watermark of each peer
		for o := range writers {
			c.Step(start, Message{From: o + 1, Epoch: 5, Body: &Batch{First: 1, Head: 1, Records: blankRecords(1)}})
		}
		c.Propose(blankRecords(1)) // starts the commit at once
		if c.Ready(start).Commit == nil {
			t.Fatal("no commit has started")
		}
		c.Advance()
		c.Step(start, Message{From: 1, Epoch: 5, Body: &Batch{First: 2, Head: 2, Records: blankRecords(1)}})
		if got := c.Ready(start).Due - start; got != want {
			t.Errorf("after a commit with records from %d peers, the next is due in %v, want %v", writers, got, want)
		}
	}
}
