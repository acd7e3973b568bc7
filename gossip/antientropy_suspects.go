package gossip

import (
	"time"

	"rescind"
)

const (
	// settle is how long anti-entropy waits before it repairs a missing record, because the record may still be in
	// flight.
	settle = 3 * time.Second

	// maxSuspects limits how many differences may wait for repair in the suspectQueue.
	maxSuspects = 1 << 14
)

// difference is a record that anti-entropy found on only one of the two nodes that it compared.
type difference struct {
	lackedBy Origin // the node that lacks the record; 0 means this node
	record   rescind.Record
}

// suspect is a record that one node seems to lack, but that may still be in flight. It waits in the suspectQueue until
// the time due, and is then given to that node.
type suspect struct {
	difference
	due time.Duration
}

// suspectQueue holds the records that anti-entropy found missing on one node. Each waits for the duration settle before
// it is repaired, because it may merely be in flight. The queue holds each difference once, even if several rounds find
// it. The zero value is an empty queue.
type suspectQueue struct {
	queue  []suspect           // ordered by the field suspect.due
	queued map[difference]bool // exactly the differences in queue
}

func (q *suspectQueue) isEmpty() bool { return len(q.queue) == 0 }

// add queues d unless it is queued already. It returns false if d did not fit.
func (q *suspectQueue) add(now time.Duration, d difference) bool {
	if q.queued[d] {
		return true
	}
	if len(q.queue) >= maxSuspects {
		return false
	}
	if q.queued == nil {
		q.queued = map[difference]bool{}
	}
	q.queued[d] = true
	q.queue = append(q.queue, suspect{difference: d, due: now + settle})
	return true
}

// takeDue removes and returns the suspects that are due.
func (q *suspectQueue) takeDue(now time.Duration) []suspect {
	n := 0
	for ; n < len(q.queue) && q.queue[n].due <= now; n++ {
		delete(q.queued, q.queue[n].difference)
	}
	due := q.queue[:n]
	if q.queue = q.queue[n:]; q.isEmpty() {
		*q = suspectQueue{} // This releases the memory.
	}
	return due
}

// settleSuspects repairs the differences that have waited long enough. It applies the records that this node lacked,
// and sends each peer the records that the peer lacked. A record that has arrived in the meantime does no harm, because
// merging is idempotent.
func (a *antiEntropy) settleSuspects(now time.Duration) {
	supplies := map[Origin]*Supply{}
	for _, s := range a.suspects.takeDue(now) {
		if s.lackedBy == 0 {
			a.addMissing(s.record)
			continue
		}
		m := supplies[s.lackedBy]
		if m == nil || len(m.Records) >= a.batchSizeOf(s.lackedBy).forReply(maxBatch) {
			m = new(Supply)
			supplies[s.lackedBy] = m
			// sendTo only queues m. A Supply carries no MAC that a later change would invalidate, so this loop may keep
			// appending records to m.
			a.out.sendTo(s.lackedBy, m)
		}
		m.Records = append(m.Records, s.record)
	}
}
