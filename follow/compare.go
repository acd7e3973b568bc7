package follow

import (
	"slices"
	"time"

	"rescind"
	"rescind/internal/recordfmt"
)

// A child compares its set with its parent's, for what the feed can't tell: memory that has
// failed, or a mistake of ours. It subtracts the sum of each of its shards from the parent's.
// Records that are on their way make another difference at each look. One that is the same at
// two looks is real, and the child asks for that shard.

const (
	numShards  = 256
	shardShift = 56

	compareEvery = 30 * time.Second
	lookAgain    = time.Second // after a look that found something; a parent answers no faster
	maxResend    = 16          // shards that one Compare asks for

	// Shards are sent in parts of maxResent records, one for each probe: a megabit a second. All
	// children of a parent together get one in resendEvery.
	maxResent   = 1 << 10
	resendEvery = 5 * time.Millisecond

	// sweptWithin is by when both sides have dropped what a withdrawal replaces.
	sweptWithin = 30 * time.Second
)

// comparison is a child's side of it, over one connection.
type comparison struct {
	due     time.Duration     // the next Compare
	asked   bool              // one is not answered yet
	from    recordfmt.Bucket  // of that
	again   bool              // it follows a look that found something
	resend  []uint64          // for the next one
	last    [numShards]uint64 // the differences at the last look
	surplus [numShards]uint64 // those that a shard was sent for; if they stay, the child holds more
}

// ask returns the Compare that is due, or nil.
func (c *comparison) ask(now Now) *Compare {
	if c.asked || now.Steady < c.due {
		return nil
	}
	c.asked, c.from = true, recordfmt.FirstUnswept(max(now.Wall, 0), time.Minute)
	return &Compare{From: c.from, Resend: c.resend}
}

// look takes both sides' sums, and returns whether to look again soon.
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
	c.again = len(c.resend) > 0 || suspect && !c.again // under load something is always on its way
	return c.again
}

// compared returns the next part of the answer to p.compare, or nil.
func (p *Parent) compared(now time.Duration) Frame {
	c := p.compare
	if c == nil || now < p.compareAt {
		return nil // the next probe brings it here again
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
