package gossiptest

import (
	"testing"
	"time"

	"rescind"
	"rescind/gossip"
	"rescind/internal/protocol/identity"
)

// passers simulates short-lived members, such as pods, by their messages only. Each joins, revokes once and leaves.
type passers struct {
	scenario
	next int
}

// pass lets one member join and leave. Nodes for which except returns true receive none of its messages.
func (p *passers) pass(except func(i int) bool) {
	p.next++
	record := extra(uint64(p.next), uint64(p.next)<<8)
	record.ExpiresAt = p.trueTime().Add(12 * time.Hour)
	p.written[record.Digest] = record
	key := identity.Of([identity.SeedSize]byte{200, byte(p.next), byte(p.next >> 8)})
	batch := p.proposed(key, record)
	for to, n := range p.nodes {
		for i, body := range []gossip.Body{
			&gossip.Heartbeat{N: 1, Name: "passer", Synced: true, Head: 1, Vector: []gossip.VectorEntry{
				{Origin: n.origin, At: gossip.Position{Epoch: n.disk.epoch}, Echo: n.heartbeatN}}},
			batch,
			&gossip.Leave{Head: 1},
		} {
			m := gossip.Message{From: gossip.Origin(key.Origin()), Epoch: uint64(dawn), Clock: p.trueTime(), Body: body}
			m.Sign(key)
			at := p.now + time.Duration(i+1)*tick
			if n.core != nil && (except == nil || !except(to)) {
				p.queue[at] = append(p.queue[at], delivery{from: to, to: to, bytes: m.Append(nil)})
			}
		}
	}
}

// proposed returns the batch that the owner of key sends for a revocation, after it has received the nodes' heartbeats.
func (p *passers) proposed(key identity.Key, r rescind.Record) (batch gossip.Body) {
	heard := map[gossip.Origin]gossip.Position{}
	for _, n := range p.nodes {
		heard[n.origin] = gossip.Position{Epoch: n.disk.epoch}
	}
	c := gossip.New(gossip.Config{
		Origin: gossip.Origin(key.Origin()), Key: key, Epoch: uint64(dawn), ForgetAfter: time.Hour, Watermarks: heard,
	}, p.now, p.trueTime())
	for _, n := range p.nodes {
		c.Step(p.now, gossip.Message{
			From: n.origin, Epoch: n.disk.epoch, Body: &gossip.Heartbeat{N: 1}, Proof: &gossip.Proof{Public: n.key.Public()},
		})
	}
	c.Ready(p.now)
	c.Propose([]rescind.Record{r})
	for _, out := range c.Ready(p.now).Send {
		if b, is := out.Message.Body.(*gossip.Batch); is {
			batch = b
		}
	}
	return batch
}

func newPassers(t *testing.T, opt Options) *passers {
	opt.Commit = 4 * time.Millisecond
	p := &passers{scenario: scenario{New(1, opt), t}}
	p.lasting, p.scanPart = true, 16384
	return p
}

// worstBound runs for d and returns the largest staleness bound of the given nodes, or -1 if one of them had no
// bound.
func (p *passers) worstBound(d time.Duration, nodes ...int) (worst time.Duration) {
	for end := p.now + d; p.now < end; {
		p.run(tick)
		for _, i := range nodes {
			asOf, known := p.nodes[i].core.Staleness(p.now)
			if !known {
				return -1
			}
			worst = max(worst, p.now-asOf)
		}
	}
	return worst
}

// The staleness bound of three permanent members does not grow after a thousand others have joined and left. A
// joining node still becomes ready only with all of their revocations.
func TestLeaversDoNotSlowTheLiving(t *testing.T) {
	t.Parallel()
	leavers := 100
	if *large {
		leavers = 1000
	}
	p := newPassers(t, Options{Nodes: 4})
	p.down(3)
	p.run(2 * time.Second)
	for range leavers {
		p.pass(nil)
		p.run(10 * time.Millisecond)
	}
	p.run(3 * time.Second)
	if worst := p.worstBound(10*time.Second, 0, 1, 2); worst < 0 || worst > 500*time.Millisecond {
		t.Errorf("the bound goes up to %v after %d have left", worst, leavers)
	}
	p.up(3)
	p.complete(3)
	if held := p.nodes[3].set.Len(); held < leavers {
		t.Errorf("the joining node is ready with %d records of %d", held, leavers)
	}
	p.run(35 * time.Second) // Wait until only their vector entries remain.
	if worst := p.worstBound(5*time.Second, 0, 1, 2, 3); worst < 0 || worst > 500*time.Millisecond {
		t.Errorf("the bound goes up to %v with the joining node", worst)
	}
}

// Departed members do not count towards the member limit, so a joining node is accepted immediately.
func TestLeaversTakeNoPlace(t *testing.T) {
	t.Parallel()
	p := newPassers(t, Options{Nodes: 3, MaxPeers: 10})
	p.down(2)
	p.run(2 * time.Second)
	for range 100 {
		p.pass(nil)
		p.run(20 * time.Millisecond)
	}
	p.up(2)
	p.complete(2)
	if held := p.nodes[2].set.Len(); held < 100 {
		t.Errorf("the joining node is ready with %d records of 100", held)
	}
	for i := range p.nodes {
		if n := p.nodes[i].core.Stats().TurnedAway; n > 0 {
			t.Errorf("n%d turned %d messages away", i, n)
		}
	}
}

// A member that left, and one that died and was forgotten, do not count again after all others restart. A node that
// missed the departure learns of it.
func TestWhoLeftStaysGone(t *testing.T) {
	t.Parallel()
	for name, wait := range map[string]time.Duration{"soon": 2 * time.Second, "after it was forgotten": time.Minute} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newPassers(t, Options{Nodes: 5, ForgetAfter: 20 * time.Second})
			for i := range p.nodes {
				p.writes(i, 2)
			}
			p.run(2 * time.Second)
			p.down(2) // It misses the leave message.
			p.leave(p.nodes[3])
			p.nodes[3].upAt = never
			p.down(4)
			p.run(wait)
			for i := range 3 {
				p.down(i)
				p.up(i)
			}
			p.run(5 * time.Second)
			for i := range 3 {
				for _, m := range p.nodes[i].core.Members(p.now) {
					left, dead := m.Origin == origin(3), m.Origin == origin(4)
					if left && !m.Left || dead && wait > 20*time.Second {
						t.Errorf("n%d lists %+v", i, m)
					}
					if m.Name == "" {
						t.Errorf("n%d lists a member without a name: %+v", i, m)
					}
				}
			}
			if wait < 20*time.Second {
				return // The dead member must still count.
			}
			if worst := p.worstBound(3*time.Second, 0, 1, 2); worst < 0 || worst > time.Second {
				t.Errorf("the bound goes up to %v", worst)
			}
			p.up(3)
			p.up(4)
			p.run(3 * time.Second)
			for i := range p.nodes {
				p.holdsAll(i)
				if got := len(p.nodes[i].core.Members(p.now)); got != 4 {
					t.Errorf("n%d lists %d members when all are back", i, got)
				}
			}
		})
	}
}

// A member that was partitioned while another joined, revoked and left receives all of that member's records.
func TestPassedWhileCutOff(t *testing.T) {
	t.Parallel()
	p := newPassers(t, Options{Nodes: 3, HeartbeatEntries: 2})
	p.run(2 * time.Second)
	for i := range 2 {
		p.cut[[2]int{2, i}], p.cut[[2]int{i, 2}] = never, never
	}
	p.run(2 * time.Second)
	for range 20 {
		p.pass(func(i int) bool { return i == 2 })
		p.run(50 * time.Millisecond)
	}
	p.run(time.Minute) // Wait until the repair logs have dropped its streams.
	clear(p.cut)
	p.lose = func(b gossip.Body) bool { // Block anti-entropy, which would also repair the loss.
		switch b.(type) {
		case *gossip.Compare, *gossip.Supply:
			return true
		}
		return false
	}
	p.run(12 * time.Second)
	if held := p.nodes[2].set.Len(); held < 20 {
		t.Errorf("it holds %d records of 20", held)
	}
}
