package gossip

import (
	"time"

	"rescind"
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
