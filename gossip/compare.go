package gossip

import (
	"slices"
	"time"

	"rescind"
	"rescind/gossip/internal/wire"
	"rescind/internal/recordfmt"
)

// Comparison by sums, for what the numbers of streams can't tell: an apply that
// was skipped, memory that flipped, a bookkeeping error, a record that its
// origin sent and lost in a crash. It is range-based set reconciliation (Meyer,
// 2023): two members exchange the sums of ranges, divide those that differ, and
// list the records of those that are small. Each step answers the one before, and a
// lost one ends the round.
//
// A pass goes through the set in order, and takes one round unless very much differs.
// Else the next round with that member resumes it. So a pass ends even while new
// revocations make every large range differ.
//
// What is on its way when two members compare looks like a difference. So a
// record that seems to be missing waits for settle, and only if it has not come
// by itself then is it a difference that was healed.
const (
	compareEvery  = 30 * time.Second // after a round in which the sums were equal, plus up to a third
	compareSoon   = 5 * time.Second  // after one in which they were not
	compareWithin = 5 * time.Second  // for the answer to a step, else the round counts as unanswered
	compareFor    = 15 * time.Second // after which a round takes no further step
	compareRest   = 4                // after a long round, in times of what it took
	settle        = 3 * time.Second
	// CompareSpan bounds a round and what follows from it. Records that any
	// node may sweep within it are not compared.
	CompareSpan = 30 * time.Second

	// A starting node also compares the bucket that is being swept. Its peers have swept more of that, or
	// less, and no round can change it. So the node leaves the bucket out once the rounds of an unfinished
	// pass have brought fewer than fruitful records of it for fruitlessFor. A few are always on their way.
	fruitlessFor = settle + time.Second
	fruitful     = leafSize

	// stuckAfter is how often a part of the state is asked for in vain before a
	// comparison is tried as well.
	stuckAfter  = 4
	maxStreak   = 16 // rounds with one member, which may advance as slowly as it likes
	maxHops     = 32
	maxCompares = 16      // steps that wait for the caller
	maxSuspects = 1 << 14 // records that wait for settle
	// shortBy is how many records a member may have more before its state is
	// asked for as a whole: it comes in order and without questions.
	shortBy = 1 << 15
)

// Comparison is a step that the caller takes: see Against.
type Comparison struct {
	with  Origin
	round uint64
	hop   uint64 // of the step that is answered
	cut   bool
	parts []Part // nil: the first step of a round
	most  int    // records and parts that the outcome may hold
	whole bool   // all is compared, also what may be swept soon

	resume recordfmt.Bound // where a first step begins, unless that is about to be swept
	// fetches says that the member is made to list its records. This node then holds what it lacked when the
	// pass ends, and need not wait to be supplied.
	fetches bool
}

// initiator reports whether the round is this node's: those who began it send
// the even steps.
func (c Comparison) initiator() bool { return c.parts == nil || c.hop%2 == 1 }

// comparing is the round that this node has begun.
type comparing struct {
	round     uint64
	with      Origin          // 0: none is under way
	whole     bool            // it compares all
	resume    recordfmt.Bound // where it goes on with the pass of an earlier one; zero: it begins one
	streak    int             // rounds in a row that have advanced a pass and left it unfinished
	began     time.Duration
	fruitless time.Duration // spent in vain on the bucket that is being swept
	found     int           // unlapsed records of it, found meanwhile
	last      Origin        // with whom the one before was
	teller    Origin        // who has given what another revoked: the next round is best with a third one; 0: nobody
	deadline  time.Duration
	nextAt    time.Duration
	hop       uint64 // of the last step of the round that was taken here
	verify    bool   // a transfer of the state has ended and is not trusted yet
	suspects  []suspect
	suspected map[suspected]bool // those in suspects
	stats     CompareStats
}

// suspect is a record that one of two members seemed to lack.
type suspect struct {
	due time.Duration
	suspected
}

// suspected tells suspects apart: rounds may follow each other sooner than they are
// settled.
type suspected struct {
	to     Origin // 0: lacked here
	record rescind.Record
}

// CompareStats counts this node's rounds.
type CompareStats struct {
	Equal      uint64 // the sums were equal at once
	Different  uint64 // they were not, if only because of what was on its way
	Unanswered uint64 // the round did not end in time
}

// CompareStats returns the counts since the Core was made.
func (c *Core) CompareStats() CompareStats { return c.comparing.stats }

// compare begins a round when one is due, ends one that is overdue, and settles
// suspects.
func (c *Core) compare(now time.Duration) {
	u := &c.comparing
	if c.Full() {
		return // what would be found has no place yet
	}
	c.settleSuspects(now)
	if u.with != 0 && now >= u.deadline {
		u.stats.Unanswered++
		if p := c.peers[u.with]; p != nil {
			p.portion.shrink(p.portion.size(maxListed))
			c.putLast(now, p)
		}
		u.with, u.streak, u.nextAt = 0, 0, now
	}
	stuck := c.pull != nil && !c.synced && c.pull.tries > stuckAfter
	due := now >= u.nextAt || now >= u.deadline && (u.teller != 0 || slices.ContainsFunc(c.list, func(p *peer) bool {
		return p.toldFor && p.speaking(now) && p.echoes
	}))
	if u.with != 0 || !due || c.pull != nil && !stuck || !c.synced && !u.verify && !stuck {
		return
	}
	if _, off := c.ClockOff(now); off {
		return // what others have forgotten for good would look missing
	}
	p := c.comparand(now)
	if p == nil {
		return
	}
	u.round++
	u.with, u.last, u.hop, u.deadline = p.origin, p.origin, 0, now+compareWithin
	u.began, u.resume = now, p.compared
	u.whole = !c.synced && (stuck || u.fruitless < fruitlessFor)
	c.compares = append(c.compares, Comparison{
		with: p.origin, round: u.round, most: p.portion.answer(wire.MaxRecords), whole: u.whole, resume: p.compared,
	})
}

// comparand returns the next member after the last one, in the order of
// origins, that has no gap to us nor we to it: repair is at work there. What a
// transfer has brought is verified with whoever there is, best one who has
// caught up. A member whose round came to nothing comes last. So does one that has told what others
// revoked, and those others come first. Else a pass that advances is finished before another begins.
func (c *Core) comparand(now time.Duration) (next *peer) {
	teller := c.comparing.teller
	for _, p := range c.list {
		even := p.based && p.received >= p.head && p.acked+maxBatch >= c.durable && !p.takesState(now)
		if !p.alive(now) || !p.echoes || !even && !c.comparing.verify && c.synced {
			continue
		}
		better := next == nil || p.origin > c.comparing.last && next.origin <= c.comparing.last
		switch {
		case next == nil:
		case c.comparing.verify && p.synced != next.synced:
			better = p.synced
		case (now < p.lastUntil) != (now < next.lastUntil):
			better = now < next.lastUntil
		case (p.origin == teller) != (next.origin == teller):
			better = next.origin == teller
		case p.toldFor != next.toldFor:
			better = p.toldFor
		case c.comparing.goesOn(p) != c.comparing.goesOn(next):
			better = c.comparing.goesOn(p)
		}
		if better {
			next = p
		}
	}
	return next
}

// putLast lets the others come before p, whose round came to nothing: it may be heard only through a third
// member, which forwards no comparisons. That lasts long enough for all others to time out, and for one more round.
func (c *Core) putLast(now time.Duration, p *peer) {
	p.lastUntil = now + compareWithin*time.Duration(len(c.list))
}

// goesOn reports whether the last round was with p, and has earned it another.
func (u *comparing) goesOn(p *peer) bool { return p.origin == u.last && u.streak%maxStreak > 0 }

// restart gives up the pass with p, because what it has covered may have changed.
func (u *comparing) restart(p *peer) {
	p.compared = recordfmt.Bound{}
	if u.with == p.origin {
		u.with, u.streak = 0, 0
	}
}

// stepCompare takes a step of p's. One without parts ends the round.
func (c *Core) stepCompare(now time.Duration, p *peer, b *Compare) {
	p.portion.heed(b.Most)
	step := Comparison{
		with: p.origin, round: b.Round, hop: b.Hop, cut: b.Cut, parts: b.Parts, most: p.portion.answer(wire.MaxRecords),
	}
	if step.hop%2 == 1 {
		if p.origin != c.comparing.with || b.Round != c.comparing.round || b.Hop <= c.comparing.hop {
			return // of a round that has ended here, or by another transport again
		}
		c.comparing.hop, c.comparing.deadline = b.Hop, min(now, c.comparing.began+compareFor)+compareWithin
		step.fetches = c.catchingUp()
		if b.Hop > 1 && len(b.Parts) > 0 && !b.Cut {
			p.compared = b.Parts[0].Range.From
		}
	} else {
		at := Position{Epoch: b.Round, Seq: b.Hop + 1}
		if !p.asked.Before(at) {
			return // again, or replayed
		}
		p.asked = at
	}
	if len(b.Parts) == 0 {
		if step.hop%2 == 1 {
			c.endRound(now, b.Hop > 1 || b.Cut, b.Cut)
		}
		return
	}
	if b.Hop < maxHops && len(c.compares) < maxCompares {
		c.compares = append(c.compares, step)
	}
}

// catchingUp reports whether what seems to be missing here is taken at once.
func (c *Core) catchingUp() bool { return c.comparing.verify || !c.synced }

// Compared takes the outcome of a step.
func (c *Core) Compared(now time.Duration, s Comparison, o Outcome) {
	if s.initiator() && (c.comparing.round != s.round || c.comparing.with == 0) {
		return
	}
	cut := !c.takeDifferences(now, s, o) || s.cut
	p := c.peers[s.with]
	unswept := c.synced && !s.initiator() && p != nil && !p.synced // a starting node counts lapsed records, too
	if o.short > shortBy && c.pull == nil && !unswept {
		c.transfer(now, s.with)
		o.reply, cut = nil, true
	}
	if len(o.reply) > 0 && (s.hop+2 >= maxHops || s.initiator() && now-c.comparing.began >= compareFor) {
		o.reply, cut = nil, true // the next round goes on
	}
	switch {
	case s.parts == nil:
		c.sendTo(s.with, &Compare{Round: s.round, Most: c.asks(s.with), Parts: o.reply})
	case s.initiator() && len(o.reply) == 0:
		c.endRound(now, true, cut)
	default:
		c.answer(s.with, &Compare{Round: s.round, Hop: s.hop + 1, Cut: cut, Most: c.asks(s.with), Parts: o.reply},
			o.listed+2*len(o.reply))
	}
}

// takeDifferences heals or suspects what a step has found, and reports whether the pass may go on behind it.
func (c *Core) takeDifferences(now time.Duration, s Comparison, o Outcome) (taken bool) {
	taken = true
	for _, r := range o.lacking {
		if c.catchingUp() && !c.Full() {
			c.mend(r)
		} else if s.fetches || !c.suspect(now, 0, r) {
			taken = false
		}
	}
	for _, r := range o.surplus {
		if !c.suspect(now, s.with, r) && !s.fetches { // what the other lacks keeps nobody here from being ready
			taken = false
		}
	}
	return taken
}

// endRound ends this node's round, and with it the pass unless that is unfinished.
func (c *Core) endRound(now time.Duration, different, unfinished bool) {
	u := &c.comparing
	with, resumed := u.with, u.resume != recordfmt.Bound{}
	u.with, u.teller = 0, 0
	u.verify = u.verify && unfinished
	if p := c.peers[with]; p != nil {
		u.streak++
		if !unfinished || !u.resume.Less(p.compared) {
			u.streak = 0
		}
		if !unfinished {
			p.compared = recordfmt.Bound{}
		}
		p.toldFor = p.toldFor && u.goesOn(p)
		p.portion.grow(0)
	}
	if !different && !resumed {
		c.synced = c.synced || c.named == nil && c.others == nil && c.reconciled(now, with)
		u.stats.Equal++
		u.nextAt = now + c.cfg.CompareEvery + c.jitter(c.cfg.CompareEvery/3)
		return
	}
	u.stats.Different++
	u.nextAt = now + min(max(compareSoon, compareRest*(now-u.began)), c.cfg.CompareEvery)
	switch {
	case unfinished && c.catchingUp(): // the rest at once, or nearly
		u.fruitless += now - u.began + HeartbeatEvery
		if u.found >= fruitful {
			u.fruitless, u.found = 0, 0
		}
		u.nextAt = now + HeartbeatEvery
	case unfinished && c.narrow(with): // there is room for few in a round, so rounds follow each other
		u.nextAt = now + max(HeartbeatEvery, now-u.began)
	}
}

// reconciled reports whether a round that found no difference makes this node
// synchronised: it compared all, with a member that has caught up, so that all
// which that one holds is held here. That the transfer of the state has not ended
// only means that nobody knows yet up to which numbers.
func (c *Core) reconciled(now time.Duration, with Origin) bool {
	p := c.peers[with]
	_, off := c.ClockOff(now)
	return c.comparing.whole && p != nil && p.synced && p.echoes && p.alive(now) && !off && !c.awaits(now)
}

// supplyMost is how many records a member is brought at a time.
func (c *Core) supplyMost(to Origin) int {
	if p := c.peers[to]; p != nil {
		return p.portion.answer(maxBatch)
	}
	return maxBatch
}

// asks says how many records a member's answer is to hold.
func (c *Core) asks(of Origin) uint64 {
	if p := c.peers[of]; p != nil {
		return uint64(p.portion.size(wire.MaxRecords))
	}
	return wire.MaxRecords
}

// distrust has what a transfer of the state has brought verified before it
// counts.
func (c *Core) distrust(now time.Duration) {
	u := &c.comparing
	u.verify, u.nextAt, u.fruitless = true, now, 0
	for _, p := range c.list {
		u.restart(p)
	}
}

// firstRound is where a node begins to number the rounds of a life: elsewhere than in
// any other life, and than any other node. Else who has recorded that a round found no
// difference could end another round with that.
func firstRound(o Origin, epoch uint64) uint64 {
	x := (uint64(o)*0x9e3779b97f4a7c15 ^ epoch) * 0xbf58476d1ce4e5b9
	return (x ^ x>>29) >> 1
}

// narrow reports whether the steps of a round with a member hold less than they may.
func (c *Core) narrow(with Origin) bool {
	p := c.peers[with]
	return p != nil && p.portion.answer(maxListed) < maxListed
}

// jitter keeps members from comparing in step. It depends on who and which
// round alone, so that runs are decided by their seed.
func (c *Core) jitter(most time.Duration) time.Duration {
	x := uint64(c.cfg.Origin)*0x9e3779b97f4a7c15 + c.comparing.round*0xbf58476d1ce4e5b9
	return time.Duration((x ^ x>>29) % uint64(most))
}

// suspect remembers r until it is settled, and reports whether there was room.
func (c *Core) suspect(now time.Duration, to Origin, r rescind.Record) bool {
	u := &c.comparing
	if u.suspected[suspected{to, r}] {
		return true
	}
	if len(u.suspects) >= maxSuspects {
		return false
	}
	if u.suspected == nil {
		u.suspected = map[suspected]bool{}
	}
	u.suspected[suspected{to, r}] = true
	u.suspects = append(c.comparing.suspects, suspect{now + settle, suspected{to, r}})
	return true
}

// mend takes records that a comparison has found to be missing here.
func (c *Core) mend(records ...rescind.Record) {
	if !c.synced {
		c.comparing.count(c.wallAt(c.tickedAt), records)
	}
	c.heal = append(c.heal, records...)
	c.uncommitted = append(c.uncommitted, records...)
}

// count notes how much fruit it bears to compare the bucket that is being swept.
func (u *comparing) count(now rescind.Millis, found []rescind.Record) {
	unswept := recordfmt.FirstUnswept(now, CompareSpan)
	for _, r := range found {
		if recordfmt.BucketOf(r.ExpiresAt) < unswept && !r.Lapsed(now) {
			u.found++
		}
	}
}

// settleSuspects heals what is lacked here and supplies what others lack. What
// has come by itself meanwhile changes nothing when it comes again.
func (c *Core) settleSuspects(now time.Duration) {
	u := &c.comparing
	n := 0
	supplies := map[Origin]*Supply{}
	for ; n < len(u.suspects) && u.suspects[n].due <= now; n++ {
		s := u.suspects[n]
		delete(u.suspected, s.suspected)
		if s.to == 0 {
			c.mend(s.record)
			continue
		}
		m := supplies[s.to]
		if m == nil || len(m.Records) >= c.supplyMost(s.to) {
			m = new(Supply)
			supplies[s.to] = m
			c.sendTo(s.to, m)
		}
		m.Records = append(m.Records, s.record)
	}
	u.suspects = u.suspects[n:]
	if len(u.suspects) == 0 {
		u.suspects, u.suspected = nil, nil
	}
}
