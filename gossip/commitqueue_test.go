package gossip

import "testing"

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
	if q.hasWork(machineTime+persistView, false, false) {
		t.Error("an idle queue wants to commit")
	}
	if q.hasWork(machineTime+persistView-1, true, false) || !q.hasWork(machineTime+persistView, true, false) {
		t.Error("metadata does not wait for exactly persistView")
	}
	if !q.hasWork(machineTime, true, true) {
		t.Error("metadata waits although an acknowledgement depends on it")
	}
}
