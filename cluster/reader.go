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
	// maxReads limits each queue of peers' requests to read the set. If a queue is full, the request is dropped, and the
	// peer sends it again.
	maxReads = 32

	// comparePause throttles anti-entropy reads: the goroutine sleeps this many times as long as it works, and so uses at
	// most a fifth of one processor.
	comparePause = 4

	// maxDeferredRest is how much sleep the throttled anti-entropy goroutine may owe before it actually sleeps. This
	// allows bursts. A delayed anti-entropy step causes extra work, because every revocation that arrives in the meantime
	// looks like a difference between the two nodes.
	maxDeferredRest = 8 * time.Second
)

// read is one request from the protocol core to read the revocation set.
type read struct {
	execute func() // A reader's goroutine calls execute to do the read.
	deliver func() // After the read, the loop calls deliver to give the result to the protocol core.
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
				// Skip expired records by the wall clock. The clock by which nodes delete records never runs ahead of it.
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

// serve executes the reads in queue one at a time. To limit CPU use, it sleeps on average restRatio times as long as
// the reads take.
func (r *readers) serve(ctx context.Context, queue chan *read, restRatio time.Duration) {
	var restUntil time.Time // Sleeping until this time would pay off all the sleep that the throttle requires.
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
