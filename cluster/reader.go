package cluster

import (
	"context"
	"sync"
	"time"

	"rescind"
	"rescind/filter"
	"rescind/gossip"
	"rescind/internal/recordfmt"
)

const (
	// maxReads limits each queue of reads. A read that does not fit is dropped, and the peer repeats its request.
	maxReads = 32

	// comparePause is the ratio of rest to work for anti-entropy reads. It limits them to a fifth of one processor.
	comparePause = 4

	// maxDeferredRest is how much rest a reader may postpone. Delaying an anti-entropy step makes more work, because
	// every revocation that arrives in the meantime looks like a difference between the two nodes.
	maxDeferredRest = 8 * time.Second
)

// read is one request from the core to read the set.
type read struct {
	execute func() // A reader's goroutine calls execute to do the read.
	deliver func() // The loop then calls deliver to give the result to the core.
}

// readers reads the set for snapshot transfers and anti-entropy on two goroutines of its own, so that long reads do
// not stall the loop. Its queues are bounded, and submit never blocks.
type readers struct {
	set      *filter.Set
	now      func() time.Time
	counters *counters

	scans, compares chan *read
	done            chan *read // The loop receives finished reads from this channel.
}

func newReaders(set *filter.Set, now func() time.Time, c *counters) *readers {
	return &readers{
		set: set, now: now, counters: c,
		scans: make(chan *read, maxReads), compares: make(chan *read, maxReads), done: make(chan *read),
	}
}

// submit queues the reads that the core has requested in ready.
func (r *readers) submit(core *gossip.Core, ready gossip.Ready) {
	for _, s := range ready.Scans {
		var (
			records []rescind.Record
			next    rescind.Digest
			done    bool
		)
		r.enqueue(r.scans, &read{
			execute: func() { records, next, done = r.set.Scan(s.Cursor, s.Most) },
			deliver: func() { core.Scanned(s, records, next, done) },
		})
	}
	for _, c := range ready.Compares {
		var found gossip.Outcome
		r.enqueue(r.compares, &read{
			execute: func() {
				// Use the wall clock, because no node's expiry clock is ahead of it.
				found = c.Against(r.set, recordfmt.FirstUnswept(rescind.MillisOf(r.now()), gossip.CompareSpan))
			},
			deliver: func() { core.Compared(steady(), c, found) },
		})
	}
}

func (r *readers) enqueue(queue chan *read, one *read) {
	select {
	case queue <- one:
	default:
		r.counters.ReadsDropped.Add(1)
	}
}

// run serves both queues until ctx ends.
func (r *readers) run(ctx context.Context) {
	var scanner sync.WaitGroup
	defer scanner.Wait()
	scanner.Go(func() { r.serve(ctx, r.scans, 0) })
	r.serve(ctx, r.compares, comparePause)
}

// serve executes the reads in queue one at a time. On average, it rests restRatio times as long as the reads take.
func (r *readers) serve(ctx context.Context, queue chan *read, restRatio time.Duration) {
	var restUntil time.Time // Resting until this time would make up for all postponed rest.
	for {
		var one *read
		select {
		case <-ctx.Done():
			return
		case one = <-queue:
		}
		start := time.Now()
		one.execute()
		owed := max(0, restUntil.Sub(start)) + restRatio*time.Since(start)
		restUntil = time.Now().Add(owed)
		pause := time.NewTimer(owed - maxDeferredRest)
		select {
		case <-ctx.Done():
			return
		case r.done <- one:
		}
		select {
		case <-ctx.Done():
			return
		case <-pause.C:
		}
	}
}
