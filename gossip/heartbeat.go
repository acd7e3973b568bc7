package gossip

import (
	"maps"
	"slices"
	"time"

	"rescind/gossip/internal/wire"
)

// heartbeat sends a heartbeat to one member or, with to 0, to all.
func (c *Core) heartbeat(now time.Duration, to Origin) {
	b := c.newHeartbeat(now)
	if to == 0 && c.named == nil {
		c.tell(now, b)
	} else {
		b.Views = c.views(now) // a newcomer need not wait for its turn
	}
	c.asOpened(b.Views)
	b.Answers = c.answers()
	c.out.sendTo(to, b)
}

// newHeartbeat returns the next heartbeat, without views.
func (c *Core) newHeartbeat(now time.Duration) *Heartbeat {
	c.heartbeats++
	c.sentAt[c.heartbeats%uint64(len(c.sentAt))] = now
	b := &Heartbeat{
		N:        c.heartbeats,
		Name:     c.cfg.Name,
		Head:     c.own.head,
		Synced:   c.Synced(),
		Previous: c.previous,
		Clock:    c.wall.at(now),
		Newest:   wire.Version,

		ReadsLegacy:         true,
		EnforcesSuspensions: true,
		FeedsOutdated:       c.cfg.FeedsOutdated != nil && c.cfg.FeedsOutdated(),
	}
	if c.named != nil {
		b.Roll = c.roll()
	} else {
		b.Founder = c.founder.is
	}
	return b
}

// views states what this node holds of every stream, its own first.
func (c *Core) views(now time.Duration) []VectorEntry {
	if c.named == nil {
		return append([]VectorEntry{c.ownView()}, c.streams(now)...)
	}
	views := append(make([]VectorEntry, 0, len(c.peers.all())+1), c.ownView())
	for _, p := range c.peers.all() {
		v := c.view(now, p)
		if v.Echo > 0 && c.named.noting(p) {
			v.Echo = 0
		}
		if !isEmptyEntry(v) { // it claims something
			views = append(views, v)
		}
	}
	return views
}

// isEmptyEntry reports whether v neither says that anything is held nor echoes anything.
func isEmptyEntry(v VectorEntry) bool {
	return v.At.Seq == 0 && !v.Based && v.Past == Position{} && v.Echo == 0
}

// tell gives a heartbeat to all its views: of this node's own stream and of those with
// origins after one and up to another, of all if both are 0. In a large cluster they take
// turns, so that a heartbeat fits a datagram and what a node sends grows with the
// number of members and not with its square. Streams that have ended are left out
// where there is not room for all, but for those that somebody takes to go on.
func (c *Core) tell(now time.Duration, b *Heartbeat) {
	if b.Living = c.leavesOut(); !b.Living {
		b.After, b.UpTo, b.Views = turnOf(c.streams(now), c.told, c.cfg.HeartbeatViews)
		c.told = b.UpTo
		b.Views = append(append([]VectorEntry{c.ownView()}, b.Views...), c.retold(now, max(1, c.cfg.HeartbeatViews/4))...)
		return
	}
	living := make([]VectorEntry, 0, len(c.peers.all()))
	for _, p := range c.peers.all() {
		if !c.ended(p) && c.tells(now, p) {
			living = append(living, c.view(now, p))
		}
	}
	over := c.retold(now, max(1, c.cfg.HeartbeatViews/4))
	b.After, b.UpTo, b.Views = turnOf(living, c.told, max(1, c.cfg.HeartbeatViews-len(over)))
	c.told = b.UpTo
	b.Views = append(append([]VectorEntry{c.ownView()}, b.Views...), over...)
}

func (c *Core) ownView() VectorEntry {
	v := VectorEntry{Origin: c.cfg.Origin, At: Position{Epoch: c.cfg.Epoch, Seq: c.commits.durable()}, Based: true}
	if c.named != nil && !c.named.counts() {
		v.Based, v.Past = false, c.previous // see buildsOn
		if stored := c.named.entry; stored.Before(v.Past) {
			v.Past = stored // what it has got back since would be missed after a crash, as if the folder had gone back
		}
	}
	return v
}

// view is what is said of p.
func (c *Core) view(now time.Duration, p *peer) VectorEntry {
	v := p.view(now)
	v.Counts = !p.left && c.listed(now, p) && c.counts(now, p)
	return v
}

func (p *peer) view(now time.Duration) VectorEntry {
	// That it left is told only together with all that it had: whoever hears it
	// from us no longer counts it.
	left := p.left && p.based && p.durable >= p.head
	at, past, based := p.durableView()
	v := VectorEntry{
		Origin: p.origin, At: at, Past: past, Based: based, Left: left, Echo: p.heartbeatN, Age: max(0, now-p.heardAt),
	}
	if p.fromDisk {
		v.Age = wire.AgeUnknown
	}
	if p.returns() {
		v.Echo = 0
	}
	return v
}

// stepHeartbeat takes p's newest heartbeat in its current epoch. By its date it counts as of at.
func (c *Core) stepHeartbeat(now, at time.Duration, p *peer, b *Heartbeat) {
	sent, echoed := c.echoed(b)
	if echoed {
		at, c.met, c.answered = max(at, sent), true, true
		p.left = p.left && p.leave != nil // its own word counts more than what others have said
	}
	p.removed = p.removed && !echoed && at != now
	if at == now {
		c.met, c.metAt, p.met = true, now, true
	}
	if now-p.heardAt >= aliveWithin && p.heartbeatN > 0 && at == now {
		c.owesAll(p)
	}
	if !p.echoes {
		p.opened = max(p.opened, b.Head) // until it was certainly sent after our start
	}
	if b.Synced && !p.synced {
		c.antiEntropy.peerCaughtUp(now, p)
	}
	p.heartbeatN, p.name, p.synced = b.N, b.Name, b.Synced
	p.heardAt, p.fromDisk = max(p.heardAt, at), p.fromDisk && at < p.heardAt
	p.stated = max(p.stated, b.Head)
	p.settleHead()
	if c.named == nil || b.Roll.IsVoter() {
		p.buildsOn(b.Previous)
	}
	c.forgetViews(p, b)
	crowded := false
	for _, v := range b.Views { // first, since who echoes us may say who counts
		if v.Origin == c.cfg.Origin {
			c.stepEcho(now, p, v, b)
		}
	}
	for _, v := range b.Views {
		if v.Origin == c.cfg.Origin {
			continue
		}
		if v.Origin == p.origin && v.At.Epoch != p.epoch {
			continue // it contradicts itself; taken at its word, this heartbeat would be of an epoch that is over
		}
		over := v.Left && c.holds(v) // nothing is to be got of it, nor waited for
		if (c.peers.get(v.Origin) != nil || !c.ignores(now, agedBy(v, now-at))) && !over {
			crowded = crowded || !p.holdView(v)
		}
		c.hearsay(now, p, agedBy(v, now-at))
		if at == now {
			c.contradict(v)
		}
	}
	p.countViews(b)
	c.retireFormer(now, p, b)
	if crowded {
		c.crowded.Hidden++
		p.toldAll = false // it has said more than is remembered, so it can't vouch for us
	}
	if echoed || at == now {
		c.relay(now, p, b)
	}
	switch {
	case c.named != nil:
		c.hear(now, p, b, sent, echoed)
	case b.Roll != nil:
		c.others, _ = b.Roll.Lists()
		c.othersAt = now
	case echoed || at == now:
		c.hearFounder(now, p, b.Founder)
	}
}

// buildsOn takes p's word for where its epoch before this one ended. A named member is believed
// only once it counts: before that its folder may have gone back to an older copy. A node that
// took the epoch to go on from there would not know any more that something is missing.
func (p *peer) buildsOn(previous Position) {
	if p.known && p.previous.Before(previous) && p.past.Before(previous) {
		p.based, p.owes = false, p.epoch // it has got back more of its past than it had when we settled
	}
	p.previous, p.known = previous, true
	p.settle()
}

// forgetViews makes room for those of a heartbeat. One that leaves out streams that have ended
// takes nothing back of what was said of them, and what is held here is nothing to be
// got or waited for.
func (c *Core) forgetViews(p *peer, b *Heartbeat) {
	if p.views == nil {
		p.views = map[Origin]VectorEntry{}
	}
	maps.DeleteFunc(p.views, func(o Origin, v VectorEntry) bool { return vectorCovers(b, o) && (!b.Living || c.holds(v)) })
}

// holdView notes what p says of a stream, if there is room.
func (p *peer) holdView(v VectorEntry) bool {
	if _, known := p.views[v.Origin]; !known && len(p.views) >= wire.MaxVectorEntries {
		return false
	}
	p.views[v.Origin] = v
	return true
}

// countViews notes how much of the circle of origins p has spoken of since it
// heard us, and so with our start before. Until it is the whole, p may hold
// streams that we have not been told of.
func (p *peer) countViews(b *Heartbeat) {
	if b.Living {
		return // it tells a newcomer of all apart
	}
	width := uint64(b.UpTo - b.After) // 0 stands for the whole circle
	if !p.echoes || b.After != p.toldUpTo {
		p.told = 0
	}
	if p.echoes {
		p.toldAll = p.toldAll || width == 0 || p.told+width < p.told
		p.told += width
	}
	p.toldUpTo = b.UpTo
}

// stepEcho takes what p says of this node: how many of our records it has
// committed, and which of our heartbeats it had received when it sent its own.
func (c *Core) stepEcho(now time.Duration, p *peer, v VectorEntry, b *Heartbeat) {
	p.ofUs = c.pastIn(v)
	if c.named == nil && !c.synced && !c.wentBack && c.previous.Before(p.ofUs) {
		// Members that are restarted no longer know where our last epoch ended, and would vouch for
		// this node without the rest. They still hold it, so a comparison finds it.
		c.wentBack = true
		c.antiEntropy.requireVerification(now)
	}
	if v.At.Epoch != c.cfg.Epoch || v.Echo == 0 || v.Echo > c.heartbeats || v.Echo+uint64(len(c.sentAt)) <= c.heartbeats {
		return
	}
	p.echoes, p.countsUs = true, v.Counts
	if v.Counts && !p.left {
		p.witness, c.wasEchoed, c.unaware = true, true, nil
	}
	if !p.admitted {
		p.admitted, p.greet = true, true // so that it knows at once that it counts
	}
	if v.Based {
		c.stepAck(p, v.At, b.Roll)
	}
	e := echo{head: b.Head, sent: c.sentAt[v.Echo%uint64(len(c.sentAt))]}
	p.echoedAt = e.sent
	c.wall.measureSkew(now, p, e.sent, b.Clock)
	if len(p.pending) == maxPending {
		p.pending = p.pending[:maxPending-1] // keep the oldest, or a busy stream would never prove anything
	}
	p.pending = append(p.pending, e)
}

// pastIn returns up to where a view of this node's streams covers its earlier epochs.
func (c *Core) pastIn(v VectorEntry) (past Position) {
	if v.Past.Epoch < c.cfg.Epoch {
		past = v.Past
	}
	if v.Based && v.At.Epoch < c.cfg.Epoch {
		past = later(past, v.At)
	}
	return past
}

// hearsay takes what a member says of a third one, so that a gap is noticed even if
// its origin has fallen silent for good. See hearsay.go for what it can't do.
func (c *Core) hearsay(now time.Duration, from *peer, v VectorEntry) {
	if v.At.Epoch == 0 {
		return
	}
	p := c.peers.get(v.Origin)
	if p == nil {
		if c.isOver(v.Origin, v.At) || c.ignores(now, v) {
			return
		}
		if from.introduced >= maxIntroduced {
			c.refused.Newcomers++
			return
		}
		if p = c.peer(v.Origin, now, v.Left); p == nil {
			c.crowded.Hidden++
			return
		}
		p.by = from.origin
		from.introduced++
		p.heardAt, p.fromDisk = now-v.Age, v.Age == wire.AgeUnknown
		if p.fromDisk {
			p.heardAt = now
		}
	}
	switch {
	case v.Age == wire.AgeUnknown:
	case p.fromDisk:
		p.heardAt, p.fromDisk = now-v.Age, false
	default:
		p.heardAt = max(p.heardAt, now-v.Age)
	}
	if !p.speaking(now) {
		c.enter(now, p, v.At.Epoch)
	}
	if v.At.Epoch != p.epoch {
		return
	}
	p.left = p.left || v.Left && !c.counts(now, p)
	if v.At.Seq > p.reach() {
		c.refused.Numbers++
	}
	p.head = max(p.head, min(v.At.Seq, p.reach()))
	if v.Counts {
		p.vouch(from)
	}
}

// settleHead takes p's own word for how long its stream is. What has come from beyond
// a gap and from further on may be somebody else's: it is applied, and asked for again
// if p says that it has come so far.
func (p *peer) settleHead() { p.endAt(p.stated) }

// ignores reports whether v tells of a member that is forgotten and that there
// is no room to remember.
func (c *Core) ignores(now time.Duration, v VectorEntry) bool {
	if v.Age == wire.AgeUnknown || v.Age <= c.cfg.ForgetAfter {
		return false
	}
	silent := 0
	for _, p := range c.peers.all() {
		if !c.listed(now, p) {
			silent++
		}
	}
	return silent >= maxForgotten
}

// progressOf is progress after a message of p, which may be nil. In an open cluster, which may
// be large, a node that has caught up looks at p alone and leaves the others to the next Tick.
func (c *Core) progressOf(now time.Duration, p *peer) {
	switch {
	case c.named != nil || !c.synced:
		c.progress(now)
	case p != nil && p.based:
		p.prove()
	}
}

// progress draws the conclusions from watermarks that have moved.
func (c *Core) progress(now time.Duration) {
	for _, p := range c.peers.all() {
		if p.based {
			p.prove()
		}
	}
	if c.named != nil {
		c.progressNamed(now)
		_, off := c.ClockOff(now)
		c.synced = c.synced || c.named.counts() && c.named.bounded && !off && !c.antiEntropy.isVerifying()
	} else {
		c.synced = c.synced || c.others == nil && c.caughtUp(now)
	}
	if c.synced {
		c.commits.markComplete()
	}
}

// caughtUp reports whether this node holds all that a member says it holds
// that has itself caught up; or, where no member has, as after a cold start,
// all that any member says that is being heard.
func (c *Core) caughtUp(now time.Duration) bool {
	if _, off := c.ClockOff(now); off || c.antiEntropy.isVerifying() || c.awaits(now) {
		return false
	}
	heard, all := 0, true
	for _, p := range c.peers.all() {
		if p.left || !p.alive(now) || p.epoch == 0 {
			continue
		}
		if p.heartbeatN == 0 && now-c.started >= knownByOthers {
			continue // only others hear it: it can neither vouch for us nor be waited for
		}
		holds := c.holdsAllOf(p)
		if holds && p.synced && !p.lacksBase() {
			return true
		}
		heard++
		all = all && holds
	}
	// A folder that was never complete, and that knows of a stream without its base, lacks
	// something that somebody had. Others that know no more can't make up for that.
	lacking := !c.commits.isComplete() && len(c.snapshot.needy()) > 0
	return all && heard > 0 && now-c.started >= coldStart && !lacking
}

// awaits reports whether a member that is heard had more, when it first answered in
// this life, than is held here. Whoever else vouches for us may be cut off
// from it. What it has accepted since is a matter of the bound, or we would never be
// ready; and who does not hear us, or speaks of what nobody has, holds us up for a while only.
func (c *Core) awaits(now time.Duration) bool {
	return now-c.started < knownByOthers && slices.ContainsFunc(c.peers.all(), func(p *peer) bool {
		lacks := !p.based || p.received < p.opened
		if p.left || p.heartbeatN == 0 {
			return p.met && lacks // to leave or to restart takes back nothing that it has said
		}
		return p.speaking(now) && (!p.echoes || lacks)
	})
}

// lacksBase reports whether p lacks what a member that is there held before its
// epoch. It may have had that and have found since that it was too little; what it
// says that it holds is then less than what it had.
func (p *peer) lacksBase() bool {
	for _, v := range p.views {
		if v.At.Epoch > 0 && !v.Based && !v.Left && v.Age < aliveWithin {
			return true
		}
	}
	return false
}

// prove settles the echoes whose head the watermark has reached.
func (p *peer) prove() {
	kept := p.pending[:0]
	for _, e := range p.pending {
		if p.received < e.head {
			kept = append(kept, e)
			continue
		}
		p.asOf = max(p.asOf, e.sent)
		p.proven = true
	}
	p.pending = kept
}

// holdsAllOf reports whether p has answered a heartbeat of this epoch, has told what
// it holds of every stream, and all that is held here.
func (c *Core) holdsAllOf(p *peer) bool {
	if !p.proven || !p.toldAll || c.previous.Before(p.ofUs) {
		return false
	}
	for _, v := range p.views {
		if !c.holds(v) {
			return false
		}
	}
	return true
}

// holds reports whether everything that v says of another's streams is held
// here.
func (c *Core) holds(v VectorEntry) bool {
	p := c.peers.get(v.Origin)
	kept := c.aside[v.Origin].at
	switch {
	case v.At.Epoch == 0 || v.At.Seq == 0 && !v.Based && v.Past == Position{}:
		return true // it claims nothing
	case p == nil && kept.Epoch > 0:
		return !kept.Before(v.At) || !v.Based && v.At.Seq == 0 && !kept.Before(v.Past)
	case p == nil || p.epoch < v.At.Epoch:
		return false
	case p.epoch == v.At.Epoch:
		return p.received >= v.At.Seq && (p.based || !v.Based && !p.past.Before(v.Past))
	case v.Based:
		return p.based || !p.past.Before(v.At)
	default:
		return p.based || !p.past.Before(v.Past)
	}
}

// echoed returns when this node sent the heartbeat that b echoes, if it is one of
// the latest of this life.
func (c *Core) echoed(b *Heartbeat) (sent time.Duration, ok bool) {
	for _, v := range b.Views {
		if v.Origin == c.cfg.Origin {
			sent, ok = c.sentIn(v.At.Epoch, v.Echo)
			break
		}
	}
	for _, a := range b.Answers {
		if a.Origin == c.cfg.Origin && !ok {
			return c.sentIn(a.Epoch, a.N)
		}
	}
	return sent, ok
}

// sentIn returns when heartbeat n was sent, if it is one of the latest of this life.
func (c *Core) sentIn(epoch, n uint64) (at time.Duration, ok bool) {
	recent := n != 0 && n <= c.heartbeats && n+uint64(len(c.sentAt)) > c.heartbeats
	return c.sentAt[n%uint64(len(c.sentAt))], epoch == c.cfg.Epoch && recent
}

// agedBy returns v as of now, where it was said at an earlier time.
func agedBy(v VectorEntry, by time.Duration) VectorEntry {
	switch {
	case by == 0:
	case v.Age == wire.AgeUnknown:
		v.Age = by // and longer: how long is not known
	default:
		v.Age = min(v.Age+by, wire.AgeUnknown-1)
	}
	return v
}
