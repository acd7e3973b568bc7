package follow

import (
	"slices"
	"time"

	"rescind"
	"rescind/internal/protocol/recordfmt"
)

// Anti-entropy: a child compares its set with its parent's to find losses that the feed cannot reveal, such as
// corrupted memory or a bug. The child subtracts the checksum of each of its shards from the parent's. Records in
// transit cause a difference that changes from one comparison to the next. A difference that is the same twice in a row
// is real, and the child then asks for that shard.

const (
	numShards  = recordfmt.NumShards
	shardShift = recordfmt.ShardShift

	compareEvery = 30 * time.Second
	lookAgain    = time.Second // the delay after a comparison found a difference; also a parent's rate limit
	maxResend    = 16          // the maximum number of shards that one Compare asks for

	// A parent sends a shard in parts of maxResent records, one part per probe, which is a megabit a second. Across all
	// its children, it sends at most one part every resendEvery.
	maxResent   = 1 << 10
	resendEvery = 5 * time.Millisecond

	// sweptWithin is how long both sides may take to drop the records that a withdrawal replaces.
	sweptWithin = 30 * time.Second
)

// comparison is a child's anti-entropy state for one connection.
type comparison struct {
	due    time.Duration     // when to send the next Compare
	asked  bool              // a Compare is unanswered
	from   recordfmt.Bucket  // the From of the latest Compare
	again  bool              // the next Compare is an early repeat, because a difference was found
	resend []uint64          // the shards to request in the next Compare
	last   [numShards]uint64 // each shard's difference in the previous comparison
	// The difference for which each shard was last requested. If it persists, the child has records that the parent
	// lacks, and asking again would not help.
	surplus [numShards]uint64
}

// ask returns the Compare that is due, or nil.
func (c *comparison) ask(now Now) *Compare {
	if c.asked || now.Steady < c.due {
		return nil
	}
	c.asked, c.from = true, recordfmt.FirstUnswept(max(now.Wall, 0), time.Minute)
	return &Compare{From: c.from, Resend: c.resend}
}

// look compares the parent's shard sums with the child's, and reports whether to compare again soon.
func (c *comparison) look(parents, own [numShards]uint64) (again bool) {
	c.asked, c.resend = false, nil
	suspect := false
	for shard := range uint64(numShards) {
		d := parents[shard] - own[shard]
		switch {
		case d == 0:
			c.surplus[shard] = 0
		case d == c.surplus[shard]:
		case d != c.last[shard]:
			suspect = true
		case len(c.resend) < maxResend:
			c.resend, c.surplus[shard] = append(c.resend, shard), d
		}
		c.last[shard] = d
	}
	// Repeat only once for a changing difference, because under load some records are always in transit.
	c.again = len(c.resend) > 0 || suspect && !c.again
	return c.again
}

// Comparing reports whether the child awaits the answer to a Compare. Next may then read the set, which can be slow.
func (p *Parent) Comparing() bool { return p.compare != nil }

// compared returns the next part of the answer to p.compare, or nil.
func (p *Parent) compared(now time.Duration) Frame {
	c := p.compare
	if c == nil || now < p.compareAt {
		return nil // the child's next probe causes another call
	}
	if len(c.Resend) == 0 {
		p.compare, p.compareAt = nil, now+lookAgain
		return &Sums{p.feed.cfg.Set.ShardSums(c.From)}
	}
	if !p.probed || !p.feed.mayResend(now) {
		return nil
	}
	p.probed = false
	shard := c.Resend[0]
	records, next, done := p.feed.cfg.Set.Scan(rescind.Digest{Hi: shard << shardShift, Lo: p.resentTo}, maxResent)
	if p.resentTo = next.Lo; done || next.Hi>>shardShift != shard {
		c.Resend, p.resentTo = c.Resend[1:], 0
	}
	records = slices.DeleteFunc(records, func(r rescind.Record) bool {
		return r.Digest.Hi>>shardShift != shard || recordfmt.BucketOf(r.ExpiresAt) < c.From
	})
	return &Shard{records[:min(len(records), maxRecords)]}
}

func (f *Feed) mayResend(now time.Duration) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if now < f.resendAt {
		return false
	}
	f.resendAt = now + resendEvery
	return true
}
