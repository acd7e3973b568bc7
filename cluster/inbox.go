package cluster

import (
	"sync/atomic"
	"time"

	"rescind/gossip"
)

const (
	// The inbox holds at most this many messages and this many bytes.
	maxArrivals     = 4096
	maxArrivedBytes = 64 << 20

	// maxDeferred is how many messages may wait in inbox.deferred, in addition to maxArrivals.
	maxDeferred = 256
)

// arrival is a received message together with its encoded size.
type arrival struct {
	gossip.Message
	bytes int64
	at    time.Duration // The time of arrival. It is set only for messages in inbox.deferred.
}

// inbox queues received messages for the loop.
//
// Waking the loop costs more than processing a message does. A message that can wait (see gossip.CanWait) therefore
// goes to a second queue, deferred, which does not wake the loop. The loop empties that queue before each tick and
// before it processes any other message.
type inbox struct {
	messages chan arrival
	deferred chan arrival
	bytes    atomic.Int64 // The total size of the queued messages. It may briefly be too high, but is never too low.

	wake    chan struct{} // A signal on this channel wakes the loop. Its capacity is 1.
	waiters atomic.Int64  // The number of callers that need deferred messages to be processed at once.
}

func newInbox() *inbox {
	return &inbox{
		messages: make(chan arrival, maxArrivals), deferred: make(chan arrival, maxDeferred), wake: make(chan struct{}, 1),
	}
}

// put queues a message, and reports false if the inbox is full.
func (b *inbox) put(a arrival, canWait bool) bool {
	if b.bytes.Add(a.bytes) <= maxArrivedBytes {
		if canWait && b.putDeferred(a) {
			return true
		}
		select {
		case b.messages <- a:
			return true
		default:
		}
	}
	b.bytes.Add(-a.bytes)
	return false
}

func (b *inbox) putDeferred(a arrival) bool {
	a.at = steady()
	select {
	case b.deferred <- a:
	default:
		return false
	}
	if b.waiters.Load() > 0 {
		signal(b.wake)
	}
	return true
}

// beginWait makes deferred messages wake the loop, until endWait is called.
func (b *inbox) beginWait() {
	b.waiters.Add(1)
	if len(b.deferred) > 0 {
		signal(b.wake)
	}
}

func (b *inbox) endWait() { b.waiters.Add(-1) }

// release subtracts the size of a message from the inbox's byte count, after the loop has dequeued the message.
func (b *inbox) release(a arrival) { b.bytes.Add(-a.bytes) }

// drain yields the messages that are waiting, for use after the loop has stopped.
func (b *inbox) drain(yield func(gossip.Message) bool) {
	for _, queue := range []chan arrival{b.deferred, b.messages} {
		for range len(queue) {
			a := <-queue
			b.release(a)
			if !yield(a.Message) {
				return
			}
		}
	}
}
