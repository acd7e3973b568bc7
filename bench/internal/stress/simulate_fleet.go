package stress

import (
	"container/heap"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"rescind"
	"rescind/follow"
	"rescind/gossip"
	"rescind/internal/protocol/recordfmt"
	"rescind/internal/testing/gossiptest"
)

// These parameters of the simulated fleet come from measurements and from the design.
const (
	fleetMembers  = 5
	underRelay    = 500                    // the number of followers of each relay
	fleetLive     = 100_000                // revocations that each new follower loads
	frameOverhead = 66                     // bytes of TLS, TCP and IP
	recordCost    = 100 * time.Nanosecond  // to send one record of a snapshot, as bench follow measures it
	memberBeat    = gossip.HeartbeatEvery  // how often members exchange heartbeats
	fleetOrigin   = gossip.Origin(1) << 32 // all revocations count as one stream
)

// fleet is members, relays and followers in virtual time: real children, parents and
// feeds on a modelled network. A member here is just a feed that receives every revocation.
type fleet struct {
	rng     *rand.Rand
	network gossiptest.Network
	now     time.Duration
	events  events
	order   uint64
	live    []rescind.Record
	made    uint64 // the number of revocations so far
	members []*station
	relays  []*station
	nodes   []*follower
	buffer  []byte
	watched bool // Windows and traffic are recorded only while this is set.
}

// station is a node that can be followed: a member or a relay.
type station struct {
	feed     *follow.Feed
	children []*connection
	busy     time.Duration // The station's processor is busy sending until this time.
	down     bool
	traffic  traffic
	received uint64 // the number of revocations that a member has received
	pumping  bool
}

type traffic struct{ frames, bytes uint64 }

// follower is a leaf, or a relay if it is a station, too.
type follower struct {
	child   *follow.Child
	depth   int // 1: it follows members
	parents []*station
	link    *connection
	station *station
	tick    time.Duration // the time of the earliest scheduled Tick
	ready   time.Duration // when the follower became ready, or 0
	windows []time.Duration
	traffic traffic
}

type connection struct {
	parent   *follow.Parent
	from     *station
	to       *follower
	up, down time.Duration // when the latest frame in each direction arrives
	closed   bool
	planned  bool // A call of fleet.next is scheduled.
}

type event struct {
	at    time.Duration
	order uint64
	do    func()
}

type events []event

func (e events) Len() int { return len(e) }
func (e events) Less(i, j int) bool {
	return e[i].at < e[j].at || e[i].at == e[j].at && e[i].order < e[j].order
}
func (e events) Swap(i, j int) { e[i], e[j] = e[j], e[i] }
func (e *events) Push(x any)   { *e = append(*e, x.(event)) }
func (e *events) Pop() any {
	last := len(*e) - 1
	x := (*e)[last]
	(*e)[last] = event{}
	*e = (*e)[:last]
	return x
}

func (f *fleet) at(when time.Duration, do func()) {
	f.order++
	heap.Push(&f.events, event{max(when, f.now), f.order, do})
}

func (f *fleet) run(d time.Duration) {
	for end := f.now + d; ; {
		if len(f.events) == 0 || f.events[0].at > end {
			f.now = end
			return
		}
		e := heap.Pop(&f.events).(event)
		f.now = e.at
		e.do()
	}
}

func (f *fleet) clock() follow.Now {
	return follow.Now{Steady: f.now, Wall: rescind.Millis(f.now.Milliseconds())}
}

// newFleet returns members, as many relays as the followers need, and no follower yet.
func newFleet(followers int) *fleet {
	f := &fleet{rng: rand.New(rand.NewPCG(uint64(followers), 1)), network: gossiptest.LAN(0), now: time.Hour}
	for range fleetLive {
		f.live = append(f.live, f.record())
	}
	for range fleetMembers {
		phase := time.Duration(f.rng.Int64N(int64(memberBeat)))
		s := f.station(0, func() follow.Told {
			return follow.Told{Known: true, Bound: (f.now+phase)%memberBeat + 2*f.network.Median}
		})
		f.members = append(f.members, s)
	}
	for _, m := range f.members {
		f.publish(m)
	}
	for range max(2, (followers+underRelay-1)/underRelay) {
		r := f.add(f.members, 1)
		r.station = f.station(uint64(len(f.nodes)), func() follow.Told {
			_, reported := r.child.Parent()
			reported.Bound, reported.Known = r.child.Staleness(f.clock())
			return reported
		})
		f.relays = append(f.relays, r.station)
	}
	return f
}

func (f *fleet) station(instance uint64, tell func() follow.Told) *station {
	s := &station{}
	s.feed = follow.NewFeed(follow.FeedConfig{Instance: instance, Tell: tell, Snapshots: 2, Set: f})
	return s
}

// ShardSums is never asked for: these children keep no set.
func (*fleet) ShardSums(recordfmt.Bucket) (none [256]uint64) { return none }

// Scan returns the whole set, which is the same at every node, because new records arrive by the feed.
func (f *fleet) Scan(from rescind.Digest, limit int) (records []rescind.Record, next rescind.Digest, done bool) {
	at := int(from.Lo)
	end := min(at+limit, len(f.live))
	return f.live[at:end], rescind.Digest{Lo: uint64(end)}, end == len(f.live)
}

// record makes a revocation that carries its creation time.
func (f *fleet) record() rescind.Record {
	f.made++
	return rescind.Record{
		Digest: rescind.Digest{Hi: f.made, Lo: 1}, IssuedBefore: rescind.Millis(f.now), ExpiresAt: rescind.Ever,
	}
}

// add starts a new follower.
func (f *fleet) add(parents []*station, depth int) *follower {
	instance := uint64(len(f.nodes) + 1)
	n := &follower{parents: parents, depth: depth}
	n.child = follow.NewChild(follow.ChildConfig{Instance: instance, Rand: rand.New(rand.NewPCG(instance, 2))})
	n.child.SetParents(len(parents))
	f.nodes = append(f.nodes, n)
	f.wake(n)
	return n
}

// revoke makes a revocation at one member and has it reach the others.
func (f *fleet) revoke() {
	r, at := f.record(), f.rng.IntN(fleetMembers)
	for i, m := range f.members {
		after := time.Duration(0)
		if i != at {
			after = f.network.OneWay(f.rng)
		}
		f.at(f.now+after, func() {
			m.received++
			m.feed.Append(r)
			f.publish(m)
		})
	}
}

// publish states what a member holds, as if it were one stream.
func (f *fleet) publish(m *station) {
	m.feed.Publish(
		[]gossip.StreamProgress{{Origin: fleetOrigin, At: gossip.Position{Epoch: 1, Seq: m.received}, Based: true}},
		true,
	)
	f.notifyAll(m)
}

// notifyAll schedules a send to each child, for the time when the station's processor is free.
func (f *fleet) notifyAll(s *station) {
	if s.pumping {
		return
	}
	s.pumping = true
	f.at(s.busy, func() {
		s.pumping = false
		for _, c := range s.children {
			f.plan(c, f.now)
		}
	})
}

// next sends what a parent has for a child, one frame after the other.
func (f *fleet) next(c *connection) {
	c.planned = false
	if c.closed || c.from.down {
		return
	}
	frame, again, err := c.parent.Next(f.now)
	switch {
	case err != nil:
		f.at(c.down, func() { f.lose(c) })
		return
	case frame == nil && again == 0:
		return
	case frame == nil:
		f.plan(c, again)
		return
	}
	cost := f.network.SendCost
	size := frameOverhead
	if r, ok := frame.(*follow.Records); ok {
		cost += time.Duration(len(r.Records)) * recordCost
		size += len(r.Records) * recordfmt.Size
	} else {
		f.buffer = follow.Append(f.buffer[:0], frame)
		size += len(f.buffer)
	}
	c.from.busy = max(c.from.busy, f.now) + cost
	c.down = max(c.down, c.from.busy+f.network.OneWay(f.rng))
	f.count(&c.from.traffic, size)
	f.count(&c.to.traffic, size)
	f.at(c.down, func() {
		if !c.closed && c.to.link == c {
			_ = c.to.child.Step(f.clock(), frame) // it has hung up
			f.work(c.to)
		}
	})
	f.plan(c, c.from.busy)
}

// plan schedules a call of next, unless one is scheduled already.
func (f *fleet) plan(c *connection, when time.Duration) {
	if !c.planned {
		c.planned = true
		f.at(when, func() { f.next(c) })
	}
}

func (f *fleet) count(t *traffic, bytes int) {
	if f.watched {
		t.frames++
		t.bytes += uint64(bytes)
	}
}

func (f *fleet) lose(c *connection) {
	if c.closed {
		return
	}
	f.close(c)
	c.to.child.Lost(f.clock())
	f.work(c.to)
}

func (f *fleet) close(c *connection) {
	c.closed = true
	c.parent.Close()
	c.from.children = slices.DeleteFunc(c.from.children, func(d *connection) bool { return d == c })
	if c.to.link == c {
		c.to.link = nil
	}
}

// work carries out the actions that the follower's Ready returns.
func (f *fleet) work(n *follower) {
	r := n.child.Ready()
	if s := n.station; s != nil {
		if r.Interrupt {
			s.feed.Interrupt()
		}
		if !r.Loading {
			s.feed.Append(r.Apply...)
		}
		if r.Moved {
			s.feed.Publish(n.child.Held())
		}
		f.notifyAll(s)
	}
	if f.watched && !r.Loading {
		for _, record := range r.Apply {
			n.windows = append(n.windows, f.now-time.Duration(record.IssuedBefore))
		}
	}
	if n.ready == 0 && n.child.Loaded() {
		n.ready = f.now
	}
	if r.HangUp != "" && n.link != nil {
		f.close(n.link)
	}
	if r.Dial {
		f.dial(n)
	}
	for _, frame := range r.Send {
		if c := n.link; c != nil {
			c.up = max(c.up, f.now+f.network.OneWay(f.rng))
			f.buffer = follow.Append(f.buffer[:0], frame)
			f.count(&c.from.traffic, frameOverhead+len(f.buffer))
			f.at(c.up, func() {
				if !c.closed && !c.from.down && c.parent.Step(frame) == nil {
					f.plan(c, c.from.busy)
				}
			})
		}
	}
	f.wake(n)
}

// wake calls Tick when it is due.
func (f *fleet) wake(n *follower) {
	due := max(n.child.Next(), f.now)
	if n.tick != 0 && n.tick <= due {
		return
	}
	n.tick = due
	f.at(due, func() {
		if n.tick != due {
			return // Another Tick has replaced this one.
		}
		n.tick = 0
		n.child.Tick(f.clock())
		f.work(n)
	})
}

// dial picks a random parent. The handshakes of TCP and TLS take two round trips.
func (f *fleet) dial(n *follower) {
	to := n.parents[f.rng.IntN(len(n.parents))]
	f.at(f.now+4*f.network.OneWay(f.rng), func() {
		if to.down {
			n.child.Lost(f.clock())
		} else {
			n.link = &connection{parent: follow.NewParent(to.feed), from: to, to: n}
			to.children = append(to.children, n.link)
			n.child.Connected(f.clock())
		}
		f.work(n)
	})
}

const noticed = 10 * time.Millisecond

// stop ends a station at once, and returns when its children have noticed that their
// connections break.
func (f *fleet) stop(s *station) {
	s.down = true
	defer f.run(noticed)
	for _, c := range s.children {
		f.at(f.now+f.network.OneWay(f.rng), func() { f.lose(c) })
	}
}

// settled runs until all of nodes follow somebody, and returns how long that took.
func (f *fleet) settled(nodes []*follower) (time.Duration, error) {
	searching := func(n *follower) bool { return n.ready == 0 || n.child.State() != follow.Following }
	for start := f.now; ; f.run(time.Millisecond) {
		if !slices.ContainsFunc(nodes, searching) {
			return f.now - start, nil
		}
		if f.now > start+5*time.Minute {
			return 0, fmt.Errorf("after five minutes some of %d followers follow nobody", len(nodes))
		}
	}
}
