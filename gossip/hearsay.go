package gossip

import (
	"slices"
	"time"

	"rescind/gossip/internal/wire"
)

// Who said it. A heartbeat and a leave are signed, so they are the word of their
// origin, whoever brings them: a member hands on the latest ones of others to who has
// missed them. What a member says of another without that is hearsay. It tells of
// streams that somebody may hold, so that nobody overlooks them, and no more:
//
//   - It neither stops a node nor makes a member leave, and while a member's own word
//     arrives, hearsay moves neither its epoch nor how long its stream is beyond what
//     it can have become.
//   - An epoch that is known by hearsay only is given up when its origin says
//     otherwise in answer to a heartbeat that was sent after it was heard of.
//   - A member counts once it has echoed a heartbeat of this node. Who is told to
//     count elsewhere counts for as long as its own word arrives, too. Any number of
//     origins that somebody invents change no bound, and are forgotten by themselves.

// Bounds of what others make a node remember and send.
const (
	maxLead       = 1 << 20 // by how many records a stream may be ahead of its last heartbeat
	maxIntroduced = 256     // streams that are known by one member's word only
	forgetUnheard = 10 * time.Second

	// maxEpochLead is by how much an epoch may be ahead of the wall clock, from which epochs
	// are taken, in milliseconds: 139 years. A folder that is said to have been in a later
	// epoch begins above it, so that there must always be one.
	maxEpochLead = 1 << 42
)

// Refused counts what was not taken because it can't be so, or because nobody but its
// sender says so.
type Refused struct {
	Epochs    uint64 // epochs known by hearsay that their origin has contradicted, and those that no clock gives
	Numbers   uint64 // records under numbers that their origin has not given them, or can't have reached
	Newcomers uint64 // streams that a member told of beyond maxIntroduced
	// acknowledgements and answers that another than their sender has made, and keys that pass for another's
	Acks uint64
}

// Refused returns the counts since the Core was made.
func (c *Core) Refused() Refused { return c.refused }

// speaks takes note of p's own word, and reports whether it is of its current epoch.
func (c *Core) speaks(now time.Duration, p *peer, m Message) bool {
	if m.Epoch < p.epoch && !p.spoken {
		b, ok := m.Body.(*Heartbeat)
		if !ok {
			return false
		}
		if sent, echoed := c.echoed(b); !echoed || sent <= p.enteredAt {
			if word := (Position{Epoch: m.Epoch, Seq: b.N}); p.denies.Before(word) {
				p.denies = word
			}
			return false // it may be from before
		}
		c.disown(p, m.Epoch)
	}
	current := c.enter(now, p, m.Epoch)
	if current {
		p.spoken, p.denies = true, Position{}
	}
	return current
}

// remind hands a member that speaks in an epoch below one in which it has spoken before its own word of that one:
// its folder is an older copy, and the clock behind. Nobody listens to it before it has begun above that.
func (c *Core) remind(now time.Duration, m Message) {
	word := c.aside[m.From].leave
	if p := c.peers.get(m.From); p != nil {
		if word = p.said; word == nil {
			word = p.leave
		}
	}
	_, beats := m.Body.(*Heartbeat)
	if !beats || word == nil || word.Epoch <= m.Epoch || c.remindedAt != 0 && now-c.remindedAt < HeartbeatEvery {
		return
	}
	c.remindedAt = now
	c.out.forward(m.From, *word)
}

// disown gives up what was said of p by others: its origin, which had heard of us
// since, is in an earlier epoch. What is held up to there stays.
func (c *Core) disown(p *peer, epoch uint64) {
	c.refused.Epochs++
	kept, past := p.committed, p.past
	if kept.Epoch > epoch {
		kept = Position{}
		c.commits.forget(p.origin)
	}
	if past.Epoch >= epoch {
		past = Position{}
	}
	p.stream, p.past, p.committed, p.acknowledged, p.denies = stream{}, past, kept, Position{}, Position{}
	p.based, p.known, p.lost, p.durable, p.owes, p.previous = false, false, false, 0, 0, Position{}
	c.repair.cancel(p)
	if kept.Epoch == epoch {
		p.stream = stream{epoch: epoch, received: kept.Seq, head: kept.Seq}
		p.based, p.durable = true, kept.Seq
	}
}

// answers tells members that say that they are in an earlier epoch than others say that
// they were heard. What they say next settles it; else two members of which false epochs
// are told would wait for each other's echo. Who is left out says it again.
func (c *Core) answers() (said []Answer) {
	said = c.succession()
	for _, p := range c.peers.all() {
		if p.denies.Epoch > 0 && len(said) < wire.MaxAnswers-1 { // appendBody may add one
			said = append(said, Answer{Origin: p.origin, Epoch: p.denies.Epoch, N: p.denies.Seq})
			p.denies = Position{}
		}
	}
	return said
}

// speaking reports whether p's own word of its current epoch arrives.
func (p *peer) speaking(now time.Duration) bool { return p.spoken && p.alive(now) }

// reach is how long p's stream can be by now.
func (p *peer) reach() uint64 {
	most := max(p.stated, p.received)
	return most + min(maxLead, ^uint64(0)-most)
}

func (p *peer) reaches(number uint64) bool { return number <= p.reach() }

// counts reports whether p counts in the bound: it has echoed a heartbeat of ours; or
// it was stored in this folder; or a member says that it counts there, and its own
// word arrives.
func (c *Core) counts(now time.Duration, p *peer) bool {
	return p.admitted || p.logged || p.vouched && p.speaking(now)
}

// vouch notes that a member which counts says that p counts there, and so acknowledges.
func (p *peer) vouch(by *peer) { p.vouched = p.vouched || by.admitted && by.echoes }

// tells reports whether the views of a heartbeat to all speak of p: of one that nobody
// hears, and of whom nothing is held, there is nothing to say.
func (c *Core) tells(now time.Duration, p *peer) bool {
	if c.named != nil || p.admitted || p.logged || p.speaking(now) {
		return true
	}
	v := p.view(now)
	v.Echo = 0
	return !isEmptyEntry(v)
}

// tellsOf returns the members of whom heartbeats tell, by origin.
func (c *Core) tellsOf(now time.Duration) []*peer {
	all := true
	for _, p := range c.peers.all() {
		all = all && c.tells(now, p)
	}
	if all {
		return c.peers.all()
	}
	return slices.DeleteFunc(slices.Clone(c.peers.all()), func(p *peer) bool { return !c.tells(now, p) })
}

// unheardOf reports whether nothing speaks for p being there any more. Of named members the
// folder that is known under a name stays.
func (c *Core) unheardOf(now time.Duration, p *peer) bool {
	return !c.named.is(p) && !p.admitted && !p.logged && now-p.enteredAt > forgetUnheard &&
		!(p.speaking(now)) && p.received == 0 && p.past == Position{} && p.committed == Position{}
}

// drop forgets p altogether.
func (c *Core) drop(p *peer) {
	if by := c.peers.get(p.by); by != nil && by.introduced > 0 {
		by.introduced--
	}
	delete(c.peers.byOrigin, p.origin)
	c.peers.list = slices.DeleteFunc(c.peers.all(), func(q *peer) bool { return q == p })
}

// displace makes room for a member that speaks itself, at the cost of one that does not.
func (c *Core) displace(now time.Duration) {
	for _, p := range c.peers.all() {
		if !p.admitted && !p.logged && p.committed == (Position{}) && !(p.speaking(now)) {
			c.drop(p)
			return
		}
	}
}
