package cluster

import (
	"context"
	"sync"
	"time"

	"rescind"
	"rescind/filter"
	"rescind/gossip"
	"rescind/internal/base/retry"
	"rescind/internal/protocol/recordfmt"
)

const (
	// maxReads is the capacity of each of the two read queues. The queues hold requests from peers to read the
	// revocation set. A request that finds its queue full is dropped, and the peer sends the request again.
	maxReads = 32

	// comparePause throttles anti-entropy reads. It is the ratio of sleeping time to working time for the goroutine
	// that does those reads. A ratio of 4 limits the goroutine to a fifth of one processor.
	comparePause = 4

	// maxDeferredRest lets the anti-entropy goroutine work in bursts. Each read adds to the sleep that the goroutine
	// owes (see comparePause), but the goroutine sleeps only when it owes more than maxDeferredRest.
	//
	// Sleeping in the middle of an anti-entropy round would cause extra work, because every revocation that arrives
	// meanwhile looks like a difference between the two nodes.
	maxDeferredRest = 8 * time.Second
)

// read is one request from the protocol core to read the revocation set.
type read struct {
	execute func() // A background goroutine calls execute to do the read.
	deliver func() // After the read, the loop calls deliver to give the result to the protocol core.
}

// readers reads the revocation set on behalf of peers, for snapshot transfers and for anti-entropy (the periodic
// comparison of two nodes' sets). It uses two goroutines of its own, so that long reads do not stall the event loop.
// Its queues are bounded, and submit never blocks.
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

// submit queues the reads that the protocol core requests in ready.Scans and ready.Compares.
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
				// Nodes delete expired records at different moments, so such records would look like differences.
				// Compare only records that no node can delete before the round ends. The wall clock is safe for
				// this cutoff, because the clock that nodes use for deletion is never ahead of it.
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

// serve executes the queued reads one at a time. To limit CPU use, it sleeps between reads. On average, the sleeping
// time is the reading time multiplied by restRatio.
func (r *readers) serve(ctx context.Context, queue chan *read, restRatio time.Duration) {
	// The goroutine owes some sleep after each read, and may postpone it. restUntil tracks this debt: it is the time at
	// which all the owed sleep would be over.
	var restUntil time.Time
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
		select {
		case <-ctx.Done():
			return
		case r.done <- one:
		}
		if !retry.Pause(ctx, time.Until(restUntil)-maxDeferredRest) {
			return
		}
	}
}
