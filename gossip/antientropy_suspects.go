package gossip

import (
	"time"

	"rescind"
)

// difference is a record that one of two nodes seemed to lack.
type difference struct {
	lackedBy Origin // the node that lacks the record; 0 means this node
	record   rescind.Record
}

// suspect is a difference that waits in the suspectQueue. The field due is the time at which it will be repaired.
type suspect struct {
	difference
	due time.Duration
}

// suspectQueue delays the repair of each difference by the constant settle, because the missing record may merely be in
// flight. It holds each difference once, even if several rounds find it. The zero value is an empty queue.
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
