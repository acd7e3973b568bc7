package cluster

import (
	"context"
	"time"

	"rescind"
	"rescind/gossip"
	"rescind/internal/recordfmt"
)

// maxReads is how many orders wait for the reader. Those that find no room are
// dropped: whoever asked asks again.
const maxReads = 32

// comparePause is how long the reader rests after a step of a comparison, in
// times of what the step took: members that compare all day can't take more
// than a fifth of one processor.
const comparePause = 4

// restOwed is how much rest a reader may put off. A step that waits goes stale: all that is revoked meanwhile
// looks like a difference, and takes further steps.
const restOwed = 8 * time.Second

// read is an order of the core to read the set. take does it, and deliver then
// tells the core, in the loop.
type read struct {
	take    func()
	deliver func()
}

// readers read the set for other members, so that the loop goes on meanwhile.
type readers struct {
	scans, compares chan *read
	done            chan *read
}

func newReaders() readers {
	return readers{scans: make(chan *read, maxReads), compares: make(chan *read, maxReads), done: make(chan *read)}
}

// orderReads hands what the core orders to the readers.
func (l *loop) orderReads(r gossip.Ready) {
	order := func(to chan *read, o *read) {
		select {
		case to <- o:
		default:
			l.node.counters.ReadsDropped.Add(1)
		}
	}
	for _, s := range r.Scans {
		var (
			records []rescind.Record
			next    rescind.Digest
			done    bool
		)
		order(l.node.readers.scans, &read{
			take:    func() { records, next, done = l.node.set.Scan(s.Cursor, s.Most) },
			deliver: func() { l.core.Scanned(s, records, next, done) },
		})
	}
	for _, c := range r.Compares {
		var found gossip.Outcome
		order(l.node.readers.compares, &read{
			take: func() {
				// By the wall clock, which nobody's lapsing is ahead of.
				found = c.Against(l.node.set, recordfmt.FirstUnswept(rescind.MillisOf(l.node.cfg.Now()), gossip.CompareSpan))
			},
			deliver: func() { l.core.Compared(steady(), c, found) },
		})
	}
}

// read takes orders one at a time and in the long run rests for so many times as long
// as they took.
func (r readers) read(ctx context.Context, orders chan *read, rest time.Duration) {
	var rested time.Time // when no rest is owed any more
	for {
		var o *read
		select {
		case <-ctx.Done():
			return
		case o = <-orders:
		}
		start := time.Now()
		o.take()
		owed := max(0, rested.Sub(start)) + rest*time.Since(start)
		rested = time.Now().Add(owed)
		pause := time.NewTimer(owed - restOwed)
		select {
		case <-ctx.Done():
			return
		case r.done <- o:
		}
		select {
		case <-ctx.Done():
			return
		case <-pause.C:
		}
	}
}
