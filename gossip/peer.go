package gossip

import (
	"cmp"
	"slices"
	"time"
)

// peer is another node and the current epoch of its stream.
type peer struct {
	stream
	origin Origin
	name   string

	// based says that everything the origin held before this epoch is held
	// here, so that received is a watermark. It becomes true when past reaches
	// previous, or by a transfer of the state.
	based    bool
	previous Position // the end of the epoch before, as the origin states it
	known    bool     // previous has been stated
	past     Position // what was held of earlier epochs
	lost     bool     // nobody remembers the range that is missing: ask for the state

	durable    uint64   // records up to this one are committed here
	committing Position // what the commit under way contains
	committed  Position // the entry of the version vector that is stored; it never goes back

	acknowledged Position // up to where its origin has been told, in this epoch
	owes         uint64   // the epoch in which its base turned out to be too little, until a transfer mends that; 0: none

	heartbeatN uint64                 // number of its last heartbeat
	met        bool                   // a heartbeat of its has come since this node started, in whichever epoch
	heardAt    time.Duration          // when that heartbeat came, here or at who tells of it
	left       bool                   // in this epoch
	removed    bool                   // by an administrator of this node, see Remove
	greet      bool                   // owed a heartbeat, so that each proves itself to the other in one round trip
	acked      uint64                 // our records that it has committed
	views      map[Origin]VectorEntry // what it holds of others, as far as it has told

	// told is how much of the circle of origins its latest heartbeats have spoken of
	// without a gap, up to toldUpTo; toldAll, whether it was once the whole.
	told     uint64
	toldUpTo Origin
	toldAll  bool
	ofUs     Position      // the furthest that it holds of our earlier epochs
	synced   bool          // it has caught up with somebody
	echoes   bool          // it has answered a heartbeat of ours
	echoedAt time.Duration // when the latest of those was sent
	countsUs bool          // it says that this node counts there
	witness  bool          // it has said so in this life of ours, in whichever of its own

	endedAt time.Duration // since when all that it had is here, and it has left; 0: it has not ended
	guide   guide
	noted   StoredPeer // what is stored of it
	loaded  bool       // its entry is of an earlier life

	fromDisk bool // known from an earlier life only: nobody has said when it was heard
	logged   bool // in this epoch it writes its records into the shared log, see Vouch

	// asOf is when this node sent the latest heartbeat of which it knows: all that
	// the peer had acknowledged by then is held here.
	asOf    time.Duration
	proven  bool   // asOf has a meaning
	pending []echo // echoes that wait for the watermark to reach their head

	// See hearsay.go.
	admitted  bool          // it counts: it has echoed us, or was stored in this folder
	vouched   bool          // a member says that it counts there
	spoken    bool          // its own word of the current epoch has been had in this life
	enteredAt time.Duration // when its epoch was first heard of
	// its latest word of an earlier epoch, and the number of that heartbeat, while only others speak of epoch
	denies     Position
	stated     uint64             // the length of its stream, by its own word
	opened     uint64             // likewise, when it first echoed us
	said       *Message           // its last heartbeat, to be handed on
	leave      *Message           // likewise, its word that it left
	leaveAt    time.Duration      // when that was last handed on
	detours    map[Origin]*detour // of the members whose latest heartbeat it lacks, or has from this node
	by         Origin             // who has told of it, before it spoke
	introduced int                // how many that have not spoken are known by its word

	named namedPeer // where members are named

	// Each of these fields belongs to one state machine.
	keys        peerKeys
	clone       cloneReport
	skew        skew
	budget      sendBudget
	batchSize   adaptiveBatchSize
	repair      peerRepair
	snapshot    peerSnapshot
	antiEntropy peerAntiEntropy
}

// peerTable holds the peers, by origin and in the order of their origins.
type peerTable struct {
	byOrigin map[Origin]*peer
	list     []*peer // The order of a map would make simulations differ between runs.
}

// get returns the peer with the given origin, or nil.
func (t *peerTable) get(o Origin) *peer { return t.byOrigin[o] }

// all returns the peers in the order of their origins. The caller must not modify the slice.
func (t *peerTable) all() []*peer { return t.list }

// echo says: once the watermark reaches head, asOf may become sent.
type echo struct {
	head uint64
	sent time.Duration
}

func (p *peer) at() Position { return Position{Epoch: p.epoch, Seq: p.received} }

func (p *peer) alive(now time.Duration) bool { return !p.left && now-p.heardAt < aliveWithin }

// peer returns the entry for o, making one if there is room. left: it is known only as
// one that left.
func (c *Core) peer(o Origin, now time.Duration, left bool) *peer {
	p := c.peers.get(o)
	if p == nil && c.hasRoom(left) {
		p = &peer{origin: o, heardAt: now, enteredAt: now, detours: map[Origin]*detour{}}
		c.recall(p)
		c.peers.byOrigin[o] = p
		at, _ := slices.BinarySearchFunc(c.peers.all(), o, func(q *peer, o Origin) int { return cmp.Compare(q.origin, o) })
		c.peers.list = slices.Insert(c.peers.all(), at, p)
	}
	return p
}

// enter notes that p was heard in an epoch, and reports whether it is its
// current one. A newer epoch begins a new stream; what was held of the old one
// may be the base of the new.
func (c *Core) enter(now time.Duration, p *peer, epoch uint64) bool {
	if epoch <= p.epoch {
		return epoch == p.epoch
	}
	if p.based && p.past.Before(p.at()) {
		p.past = p.at()
	}
	if p.past.Before(p.committed) {
		p.past = p.committed // acknowledged, and since then the base was found to be too little
	}
	p.stream = stream{epoch: epoch}
	p.spoken, p.enteredAt, p.denies, p.stated, p.opened, p.said, p.leave = false, now, Position{}, 0, 0, nil, nil
	p.based, p.known, p.lost, p.left, p.greet = false, false, false, false, true
	p.durable = 0
	p.heartbeatN = 0
	p.acked = 0
	p.pending = nil
	p.views = nil
	clear(p.detours)
	p.echoes = false
	p.countsUs = false
	p.synced = false
	p.told, p.toldUpTo, p.toldAll, p.logged = 0, 0, false, false
	p.endedAt, p.guide = 0, guide{}
	c.snapshot.peerRestarted(p)
	c.antiEntropy.peerRestarted(p)
	p.named = namedPeer{proof: p.named.proof} // what it proved stays true
	p.repair = peerRepair{}
	return true
}

// settle makes p's watermark count if what is held of its past suffices.
func (p *peer) settle() {
	if !p.based && p.known && p.owes == 0 && !p.past.Before(p.previous) {
		p.based = true
	}
}

// learn notes that what v says of p's streams is held here as well.
func (c *Core) learn(now time.Duration, p *peer, v VectorEntry) {
	if p.speaking(now) && v.At.Epoch > p.epoch {
		return // only its own word begins an epoch
	}
	c.enter(now, p, v.At.Epoch)
	if p.spoken {
		v.At.Seq = min(v.At.Seq, p.reach())
	}
	past := v.Past
	if v.Based && v.At.Epoch >= p.owes {
		p.owes = 0
	}
	switch {
	case v.At.Epoch == p.epoch:
		p.based, p.lost = p.based || v.Based, false
		p.skip(v.At.Seq)
	case v.Based && past.Before(v.At):
		past = v.At
	}
	if p.past.Before(past) {
		p.past = past
	}
	p.settle()
}

// listed reports whether p still counts.
func (c *Core) listed(now time.Duration, p *peer) bool {
	return !p.removed && now-p.heardAt <= c.cfg.ForgetAfter
}

// forgetSilent drops members that nobody has heard for longer than any of their
// records can matter to a node that was away, and beyond maxForgotten those that
// have been silent for longest.
func (c *Core) forgetSilent(now time.Duration) {
	var silent []*peer
	for _, p := range slices.Clone(c.peers.all()) {
		switch {
		case c.unheardOf(now, p):
			c.drop(p)
		case now-p.heardAt > c.cfg.ForgetAfter: // not earlier for a removed one: hearsay would bring it back
			silent = append(silent, p)
		}
	}
	slices.SortStableFunc(silent, func(p, q *peer) int { return cmp.Compare(q.heardAt, p.heardAt) })
	for i, p := range silent {
		if c.named != nil {
			break // W2: what a majority rests on is not forgotten, and there are few
		}
		if i >= maxForgotten || now-p.heardAt > max(rememberFor, c.cfg.ForgetAfter) {
			if p.noted.Fate < Forgotten && p.committed.Epoch > 0 && !p.logged {
				continue // once that is stored
			}
			c.dismiss(now, p)
		}
	}
}

// sender returns the entry of the sender of a message that counts as of at, or nil
// if there is no room. Of one that was recorded long ago, by whoever sends it again,
// a node remembers as little as of any other member that is no longer listed.
func (c *Core) sender(now, at time.Duration, o Origin) *peer {
	p := c.peers.get(o)
	switch {
	case p != nil:
		return p
	case now-at > c.cfg.ForgetAfter:
		p = c.unheard(now, o)
	case c.isComplete(now, o):
		return nil
	default:
		if p = c.peer(o, now, false); p == nil && c.named == nil {
			c.displace(now)
			p = c.peer(o, now, false)
		}
	}
	if p != nil {
		p.heardAt = at
	}
	return p
}

// unheard returns a new peer that is not listed, or nil if there is no room.
func (c *Core) unheard(now time.Duration, o Origin) *peer {
	silent := 0
	for _, p := range c.peers.all() {
		if !c.listed(now, p) {
			silent++
		}
	}
	if silent >= maxForgotten {
		return nil
	}
	p := c.peer(o, now, false)
	if p != nil {
		p.heardAt = now - c.cfg.ForgetAfter - 1
	}
	return p
}
