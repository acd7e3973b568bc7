package gossip

import (
	"cmp"
	"maps"
	"math/bits"
	"slices"
	"sort"
	"time"
)

// Two members that can't reach each other prove themselves through a third, which hands on their signed
// heartbeats. Each copy costs its receiver a signature check, and every member is a possible third. If mere
// delay passed for a broken path, the copies would cause more delay, and an overloaded cluster would never
// recover. So a heartbeat counts as missed only once its receiver has echoed a later one of this node's, which
// the receiver's queues hold back as well. A detour has one copy in flight, and ends as soon as a newer heartbeat
// arrives by another way (compare TCP's self-clocking: Jacobson, "Congestion Avoidance and Control", 1988).
const (
	detourAfter = HeartbeatEvery / 2 // the least patience; the echoes before and after add half a second
	maxRelayed  = 8                  // messages handed on for each heartbeat of a member

	// probeEvery is after how many copies a detour pauses. An echo does not say by which way a heartbeat
	// came, so only a pause shows whether the copies are still needed.
	probeEvery = 16
)

// detour is how far the heartbeats of one member have reached another. Its positions are an epoch and
// the number of a heartbeat.
type detour struct {
	awaited Position      // by another way, until due; an older one may be a trickle that falls ever further behind
	brought Position      // the latest that this node has handed on; zero: none
	due     time.Duration // the next is handed on once a heartbeat that this node sent after then is echoed
	copies  int           // since the last pause
	lost    int           // copies since the last one that was echoed

	// next is the latest heartbeat that would be of use; nil: none since the detour was noted. Where views
	// take turns, the very latest might never be one that echoes the receiver.
	next *Message
}

// relay hands on to q what others have said themselves and q has missed, by what it says of them in b.
func (c *Core) relay(now time.Duration, q *peer, b *Heartbeat) {
	c.offer(q, b)
	if !q.echoes || !q.admitted && c.named == nil {
		return
	}
	room := maxRelayed
	handOn := func(m *Message) bool {
		if room == 0 {
			return false
		}
		room--
		c.out.forward(q.origin, *m)
		return true
	}
	for _, v := range b.Views {
		if kept := c.aside[v.Origin]; kept.left && kept.leave != nil && !v.Left {
			handOn(kept.leave)
		} else if p := c.peers.get(v.Origin); p != nil && p != q && p.leaveMissed(now, v) && handOn(p.leave) {
			p.leaveAt = now
		}
	}
	for _, p := range c.advanceDetours(now, q, b) {
		if d := q.detours[p.origin]; handOn(d.next) {
			d.sent(now)
		}
	}
}

// leaveMissed reports whether p's leave is to be handed on to a member that says v of it.
func (p *peer) leaveMissed(now time.Duration, v VectorEntry) bool {
	return p.leave != nil && p.left && v.At.Epoch <= p.epoch && !v.Left && now-p.leaveAt >= HeartbeatEvery
}

// offer gives a heartbeat to the detours that carry its author's.
func (c *Core) offer(author *peer, b *Heartbeat) {
	for _, q := range c.peers.all() {
		if d := q.detours[author.origin]; d != nil && vectorCovers(b, q.origin) {
			d.next = author.said
		}
	}
}

// advanceDetours takes q's echoes, and returns the members of which q is due a copy, the most overdue first.
func (c *Core) advanceDetours(now time.Duration, q *peer, b *Heartbeat) (due []*peer) {
	maps.DeleteFunc(q.detours, func(o Origin, _ *detour) bool { return c.peers.get(o) == nil })
	for _, p := range c.peers.all() {
		if p == q || !vectorCovers(b, p.origin) || p.said == nil || p.said.Epoch != p.epoch || !p.alive(now) {
			continue
		}
		d, echo := q.detours[p.origin], echoOf(q.views[p.origin])
		if !echo.Before(numberOf(p.said)) && !d.delivered(echo) {
			delete(q.detours, p.origin)
			continue
		}
		if d == nil {
			d = new(detour)
			q.detours[p.origin] = d
		}
		d.observe(now, c.patience(p, q), echo, numberOf(p.said))
		if max(echo.Epoch, d.brought.Epoch) < p.epoch {
			// The first word of an epoch does not wait: until it arrives, q may leave p out of its bound.
			d.next, d.due = p.said, -1
		}
		if d.next != nil && echo.Before(numberOf(d.next)) && (d.delivered(echo) || q.echoedAt > d.due) {
			due = append(due, p)
		}
	}
	slices.SortStableFunc(due, func(p, r *peer) int {
		return cmp.Compare(q.detours[p.origin].due, q.detours[r.origin].due)
	})
	return due
}

// patience is for how long q may lack a heartbeat of p. The thirds take their turns in the order of
// origins after p's, first one, then two, four and so on, so that a few lost heartbeats do not call all of them.
func (c *Core) patience(p, q *peer) time.Duration {
	place := func(o Origin) int {
		return sort.Search(len(c.peers.all()), func(i int) bool { return c.peers.all()[i].origin >= o })
	}
	between := (place(c.cfg.Origin) - place(p.origin) - 1 + len(c.peers.all())) % len(c.peers.all())
	if q.origin-p.origin < c.cfg.Origin-p.origin {
		between--
	}
	return detourAfter + time.Duration(bits.Len(uint(between+1))-1)*HeartbeatEvery
}

// delivered reports whether an echo is that of the copy in flight. A nil detour has none.
func (d *detour) delivered(echo Position) bool { return d != nil && d.copies > 0 && echo == d.brought }

// observe takes the receiver's echo. latest is what this node has.
func (d *detour) observe(now, patience time.Duration, echo, latest Position) {
	switch {
	case d.delivered(echo):
		if d.lost = 0; d.copies >= probeEvery {
			d.copies, d.due = 0, now
		}
	case !echo.Before(d.awaited):
		d.awaited, d.copies, d.lost, d.due = latest, 0, 0, now+patience
	}
}

// sent notes that the next heartbeat was handed on. A receiver that echoes none gets ever fewer.
func (d *detour) sent(now time.Duration) {
	d.brought, d.due = numberOf(d.next), now+min(time.Duration(d.lost/2)*HeartbeatEvery, retryMost)
	d.awaited = Position{Epoch: d.brought.Epoch, Seq: d.brought.Seq + 1}
	d.copies++
	d.lost++
}

// numberOf returns the epoch and the number of a heartbeat.
func numberOf(heartbeat *Message) Position {
	return Position{Epoch: heartbeat.Epoch, Seq: heartbeat.Body.(*Heartbeat).N}
}

// echoOf returns the epoch and the number of the heartbeat that v echoes, or zero.
func echoOf(v VectorEntry) Position {
	if v.Echo == 0 {
		return Position{}
	}
	return Position{Epoch: v.At.Epoch, Seq: v.Echo}
}

// vectorCovers reports whether it is the turn of a member's view in m.
func vectorCovers(m *Heartbeat, o Origin) bool {
	width := uint64(m.UpTo - m.After)
	return width == 0 || uint64(o-m.After-1) < width
}
