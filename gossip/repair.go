package gossip

import (
	"cmp"
	"time"

	"rescind/gossip/internal/wire"
)

// slowAttempts requests for a range take 1.5 s. Until then the answer may just be slow, and a smaller
// portion would only make a distant node fall further behind.
const slowAttempts = 4

// repair asks for missing ranges: the origin first, then, one after the other,
// the members that have said that they hold more.
func (c *Core) repair(now time.Duration) {
	for _, p := range c.list {
		p.lost = p.lost && p.received < p.head // it has come after all, or somebody else said so
		from, to, missing := c.missing(p)
		if !missing {
			p.repairing = repairing{}
			continue
		}
		r := &p.repairing
		if from != r.from {
			*r = repairing{from: from, due: cmp.Or(r.due, now+repairAfter)}
		}
		if now < r.due || c.Full() {
			continue
		}
		if last := c.peers[r.last]; last != nil && r.attempts >= slowAttempts {
			last.portion.shrink(r.asked[r.last])
		}
		r.last = c.holder(now, p, from, r.attempts)
		if holder := c.peers[r.last]; holder != nil {
			n := holder.portion.size(int(min(to-from+1, wire.MaxRecords)))
			if r.attempts > 0 {
				n = int(min(uint64(n), p.unseen(from))) // the path may carry no more than the first hole
			}
			if r.asked == nil {
				r.asked = map[Origin]int{}
			}
			r.asked[r.last] = n
			c.sendTo(holder.origin, &RangeRequest{Origin: p.origin, Epoch: p.epoch, From: from, To: from + uint64(n) - 1})
		}
		r.due = now + min(retryFirst<<min(r.attempts, 10), retryMost)
		r.attempts++
	}
}

// repairing is what has been done about the first missing number of a stream.
type repairing struct {
	from     uint64        // that number; 0: none is missing
	due      time.Duration // of the next request
	attempts int
	asked    map[Origin]int // who was, and for how many records; each may still answer
	last     Origin         // who was asked last, and has not answered
}

// missing returns which of p's numbers to ask for. Of a stream that needs a transfer of the state, those are
// the ones beyond what the transfer will bring. When a long one ends, nobody would remember them any more, and
// it would begin again.
func (c *Core) missing(p *peer) (from, to uint64, ok bool) {
	if !p.lost {
		return p.gap(p.received)
	}
	if c.pull == nil || c.pull.views[p.origin].At.Epoch != p.epoch {
		return 0, 0, false
	}
	return p.gap(c.pull.views[p.origin].At.Seq)
}

// holder returns whom to ask for p's records from a number on the given time, or 0 if nobody
// is known to have them.
func (c *Core) holder(now time.Duration, p *peer, from uint64, attempt int) Origin {
	var holders []Origin
	if p.alive(now) {
		holders = append(holders, p.origin)
	}
	for _, q := range c.list {
		if at := q.views[p.origin].At; q != p && q.alive(now) && at.Epoch == p.epoch && at.Seq >= from {
			holders = append(holders, q.origin)
		}
	}
	if len(holders) == 0 {
		return 0
	}
	return holders[attempt%len(holders)]
}

func (c *Core) stepRangeRequest(now time.Duration, p *peer, req *RangeRequest) {
	if p.rangedAt != 0 && p.ranged == *req && now-p.rangedAt < retryFirst/2 {
		return // by another transport again
	}
	p.ranged, p.rangedAt = *req, now
	s := &c.own
	if req.Origin != c.cfg.Origin {
		other := c.peers[req.Origin]
		if other == nil {
			if c.isOver(req.Origin, Position{Epoch: req.Epoch}) { // its log is gone with it
				c.answer(p.origin, &RangeReply{Origin: req.Origin, Epoch: req.Epoch, From: req.From, Gone: true}, 0)
			}
			return
		}
		s = &other.stream
	}
	if s.epoch != req.Epoch || req.From > s.received {
		return
	}
	records, ok := s.slice(req.From, min(req.To, req.From+uint64(p.portion.answer(wire.MaxRecords))-1))
	c.answer(p.origin, &RangeReply{
		Origin: req.Origin, Epoch: req.Epoch, From: req.From, Gone: !ok, Records: records,
	}, len(records))
}

func (c *Core) stepRangeReply(now time.Duration, from *peer, r *RangeReply) {
	p := c.peers[r.Origin]
	if p == nil || p.epoch != r.Epoch {
		return // asked for before its origin was restarted
	}
	believed := from == p || p.believes(now, from, r)
	if r.Gone {
		early := from != p && p.speaking(now) && p.repairing.attempts < slowAttempts // its origin may still answer
		p.lost = p.lost || believed && !early && r.From == p.received+1
		if from.origin == p.repairing.last {
			p.repairing.last = 0 // its path is not to blame
		}
		return
	}
	if believed && from != p && len(r.Records) > 0 {
		if !p.toldFor {
			c.comparing.restart(p)
		}
		p.toldFor, c.comparing.teller = true, from.origin
	}
	c.stepRecords(p, r.Epoch, r.From, 0, r.Records, believed)
	if asked := p.repairing.asked[from.origin]; asked > 0 && p.seen(p.repairing.from) > 0 {
		p.repairing.due = now // the next part at once
		from.portion.grow(asked)
	}
}

// believes reports whether another member's answer may give records numbers of p's stream:
// if it was asked for them, and p, while its own word arrives, says that it has so many.
func (p *peer) believes(now time.Duration, from *peer, r *RangeReply) bool {
	most := p.head
	if p.speaking(now) {
		most = p.stated
	}
	return p.repairing.asked[from.origin] > 0 && r.From <= most+1 && uint64(len(r.Records)) <= most+1-r.From
}

// forgotten reports which members' streams need a transfer of the state.
func (c *Core) forgotten() []*peer {
	var need []*peer
	for _, p := range c.list {
		if p.lost || !p.based && p.epoch != 0 {
			need = append(need, p)
		}
	}
	return need
}
