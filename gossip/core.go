package gossip

import (
	"maps"
	"slices"
	"time"

	"rescind"
	"rescind/gossip/internal/wire"
	"rescind/internal/identity"
)

// Pace of the protocol. Repair waits a little because a message that another
// transport still brings needs no repair.
const (
	HeartbeatEvery = 250 * time.Millisecond
	repairAfter    = 20 * time.Millisecond
	retryFirst     = 100 * time.Millisecond
	retryMost      = 2 * time.Second
	stateRetry     = time.Second
	aliveWithin    = 5 * HeartbeatEvery // a member not heard for longer is silent
	persistView    = time.Second        // watermarks that moved without records of their own
	// gather is how long records of others wait for the disk. Several then share
	// an fsync, and the disk does not take the processor from news that is still
	// on its way. Nobody's records are at risk meanwhile: they are acknowledged
	// that much later.
	gather        = time.Millisecond
	coldStart     = time.Second      // before members that know no more than we do may vouch for each other
	knownByOthers = 10 * time.Second // how long a starting node waits to be heard by a member that others hear
	rememberFor   = 100 * 24 * time.Hour
	// maxForgotten bounds the silent members whose streams are remembered, so
	// that heartbeats still fit a datagram where every restart makes a new folder.
	maxForgotten   = 16
	maxPeers       = 1000
	heartbeatViews = 24
	// maxUncommitted is how many records may wait for the disk. Beyond it they are
	// applied and not remembered, so that they are asked for again, and proposals pause.
	maxUncommitted = 1 << 17
	// A new member gathers the parts of a large transfer, up to so many records or for so long: a disk takes
	// one sorted table at a fraction of the cost of many small writes. The transfer pauses while so many wait.
	transferCommit = maxUncommitted / 2
	transferGather = 100 * time.Millisecond
	maxScans       = 4 // requests for the state that wait for the caller
	// maxBatch bounds a batch; the transports decide how it travels.
	maxBatch = 4096
)

// Config is what a Core starts from. All of it is needed, except where a zero
// value has a meaning.
type Config struct {
	Origin Origin       // this data folder: that of Key
	Key    identity.Key // the folder's; with none it neither signs nor checks acknowledgements, among cores in one process
	Epoch  uint64       // durably raised since it was last used
	Name   string       // for people

	// Previous is the durable end of this folder's previous epoch. Zero: the
	// folder is new.
	Previous Position

	// Former is the origin that this data directory had under the first release, or 0.
	Former Origin

	// HoldsLegacy reports whether the node holds records of the first release. nil means never.
	HoldsLegacy func() bool

	// FeedsOutdated reports whether a follower or feed reader of the node does not enforce suspensions. nil means
	// never.
	FeedsOutdated func() bool

	// Watermarks are those of the last commit, by origins, and Notes what was kept
	// of their members. One without a note was present. That of this origin is
	// kept where members are named.
	Watermarks map[Origin]Position
	Notes      map[Origin]StoredPeer

	// CompareEvery is how long after a comparison that found nothing the next
	// one begins. 0 means 30 s.
	CompareEvery time.Duration

	// MaxPeers is how many other members there is room for, silent ones included. 0 means
	// 1,000. A node that comes beyond is told so.
	MaxPeers int

	// MaxMembers is how many living members there may be before an unknown node is told
	// that the cluster is full. Two members may each admit one at the same moment, and then
	// both count: the bound limits cost and is not exact. 0 means that only MaxPeers bounds.
	MaxMembers int

	// HeartbeatViews is how many streams a heartbeat tells of; if there are more, they take
	// turns. 0 means 24, which fit a datagram.
	HeartbeatViews int

	// Complete says that this folder was once ready: it held all that there was
	// then. Until it was, what is in it may be a part of an interrupted transfer.
	Complete bool

	// Founder is the identity of the cluster as of the last commit; 0: none was known.
	Founder Origin

	// ForgetAfter is how long a member that is not heard is still listed. What
	// is held of its stream is remembered far longer, for those who come late.
	ForgetAfter time.Duration

	// Confirmed is what Lapsing returned last in an earlier life, as far as it was
	// stored. 0: there was none, and nothing lapses within BelieveAfter.
	Confirmed rescind.Millis

	// ClockTrials is the last result of Core.ClockTrials that an earlier process run stored. If it is empty, this
	// run must wait for the whole of BelieveAfter.
	ClockTrials ClockTrials

	// BelieveAfter is how long a wall clock that is ahead of what was believed must
	// go evenly before records lapse by it. 0 means one hour.
	BelieveAfter time.Duration
	// Members names the members, of which Name is one. nil: the cluster is open,
	// and its members are whoever is heard.
	Members *Membership

	// Deprecated: Use Watermarks.
	Frontiers map[Origin]Position

	// Deprecated: Use HeartbeatViews.
	BeatViews int
}

// Core is the replication state of one node. It is not safe for concurrent
// use. Its clock readings are durations since any fixed moment on a clock that
// does not step and counts suspended time.
type Core struct {
	cfg      Config
	previous Position
	started  time.Duration
	own      stream
	logs     int    // instead of maxLogs, for tests; 0: maxLogs
	durable  uint64 // own records up to this one are committed
	handed   uint64 // and up to this one, part of a commit
	peers    map[Origin]*peer
	aside    map[Origin]aside // entries of the version vector whose members are no longer among peers
	departed []departed       // those of them that left and are told of, by origin
	list     []*peer          // peers by origin: the order of a map would make runs differ

	wall  time.Duration // the wall clock, since the Unix epoch, less the clock of now
	lapse lapse

	heartbeats uint64 // heartbeats sent
	limit      int    // records that a message to everybody may hold; 0: not known
	told       Origin // up to which origin the last heartbeat to all spoke
	guided     Origin // the last member that was told of all streams
	retell     map[Origin]bool
	nextAt     time.Duration // of the next heartbeat
	tickedAt   time.Duration
	olderUntil time.Duration      // until when messages to all are in the older version
	sentAt     [256]time.Duration // of heartbeat n, at n modulo the length

	synced     bool
	founded    bool          // by the caller's word, see Found
	wentBack   bool          // a member has said that it holds more of our past than the folder does
	wasEchoed  bool          // a member has answered a heartbeat of this epoch
	unaware    []*peer       // who stayed when the last member that counted this node left; until the next echo
	met        bool          // another member was heard since the start
	metAt      time.Duration // when one was last
	answered   bool          // one has echoed a heartbeat of this life
	complete   bool          // what the folder will say with the next commit, see Config.Complete
	noted      bool          // what it says
	fullAt     time.Duration // when a member last said that it has no room for us; 0: never
	pull       *pull
	superseded bool
	copied     bool          // by a process that goes on speaking
	reached    Position      // the latest epoch and heartbeat of this folder's key by which it is
	reachedAt  time.Duration // when the first of them came
	remindedAt time.Duration // when remind last sent something
	copies     uint64

	turnedAway uint64 // messages of nodes for which there was no room
	crowded    Crowded
	tidyAt     time.Duration
	notedAt    time.Duration
	toldFullAt time.Duration

	comparing comparing
	replay    Replayed
	refused   Refused
	founder   founder       // of an open cluster
	named     *named        // nil in an open cluster
	others    []string      // in an open cluster: the members that one which names them has told of
	othersAt  time.Duration // when: it counts while that is said

	hasher   wire.Hasher
	apply    []rescind.Record
	heal     []rescind.Record
	send     []Outgoing
	scans    []Scan
	compares []Comparison
	acks     []PeerAck
	forget   []Origin

	uncommitted []rescind.Record
	spare       []rescind.Record // during a transfer: the memory of the last commit, for the next but one
	committing  *Commit
	committedAt time.Duration
	gatherUntil time.Duration // 0: nothing is gathered
}

// New returns a Core at the given readings of the clock and the wall clock.
func New(cfg Config, now time.Duration, wall rescind.Millis) *Core {
	cfg = cfg.withDeprecated()
	if cfg.CompareEvery == 0 {
		cfg.CompareEvery = compareEvery
	}
	if cfg.MaxPeers == 0 {
		cfg.MaxPeers = maxPeers
	}
	if cfg.HeartbeatViews == 0 {
		cfg.HeartbeatViews = heartbeatViews
	}
	if cfg.BelieveAfter == 0 {
		cfg.BelieveAfter = believeAfter
	}
	c := &Core{
		cfg:      cfg,
		previous: cfg.Previous,
		started:  now,
		own:      stream{epoch: cfg.Epoch},
		complete: cfg.Complete,
		noted:    cfg.Complete,
		peers:    make(map[Origin]*peer),
		aside:    make(map[Origin]aside),
		retell:   make(map[Origin]bool),
		nextAt:   now,
	}
	c.founder = founder{is: cfg.Founder, noted: cfg.Founder}
	c.comparing.round = firstRound(cfg.Origin, cfg.Epoch)
	c.lapse = newLapse(cfg.BelieveAfter, now, cfg.Confirmed)
	c.lapse.resume(now, cfg.ClockTrials)
	c.setWall(now, wall)
	if cfg.Members != nil {
		c.named = newNamed(cfg)
		c.previous = c.named.entry
	}
	for _, o := range slices.Sorted(maps.Keys(cfg.Watermarks)) {
		if o != cfg.Origin {
			c.restore(now, o, cfg.Watermarks[o], cfg.Notes[o])
		}
	}
	return c
}

// Propose puts new records of this node at the end of its stream and returns
// the number of the last one. The caller has merged them into its set.
func (c *Core) Propose(records []rescind.Record) (last uint64) {
	for part := range slices.Chunk(records, c.batchMost()) {
		first := c.own.received + 1
		c.own.extend(part)
		c.spread(&Batch{First: first, Head: c.own.head, Records: part})
	}
	c.uncommitted = append(c.uncommitted, records...)
	return c.own.received
}

// Step takes one message, as Decode returned it.
func (c *Core) Step(now time.Duration, m Message) {
	if m.Epoch > uint64(max(c.wallAt(now), 0))+maxEpochLead {
		c.refused.Epochs++
		return
	}
	if m.From == c.cfg.Origin {
		c.metOurselves(now, m)
		return
	}
	if wire.NeedsOlder(m) {
		c.olderUntil = now + olderFor // also for a node that is turned away: it has to learn why
	}
	if c.named != nil && !c.named.takes(now, c.peers[m.From], m) {
		return
	}
	if c.isOver(m.From, Position{Epoch: m.Epoch}) && !c.refutesLeave(m) {
		c.remind(now, m)
		return // it has ended; what it sent comes late
	}
	if !wire.IsSigned(m.Body) {
		c.stepUnsigned(now, m)
		c.progressOf(now, c.peers[m.From])
		return
	}
	at, fresh := c.saidAt(now, m)
	p := c.peers[m.From]
	if _, leaves := m.Body.(*Leave); p == nil && leaves {
		return // of nobody who is known here
	}
	if p = c.sender(now, at, m.From); p == nil {
		if fresh {
			c.turnAway(now, m)
		}
		return
	}
	if !c.pinned(p, m) {
		return
	}
	if fresh && tellsOfCopy(m) {
		c.copies++
		p.copiedAt = now
	}
	if !c.speaks(now, p, m) {
		c.remind(now, m)
		return
	}
	switch b := m.Body.(type) {
	case *Heartbeat:
		if b.N > p.heartbeatN { // else it is late or replayed
			p.said = &m
			c.stepHeartbeat(now, at, p, b)
		}
	case *Leave:
		p.left, p.stated = true, max(p.stated, b.Head)
		p.settleHead() // there will be no more
		p.leave = &m
		c.loseWitness(p)
	}
	if p.greet && (fresh || p.echoes) {
		p.greet = false
		c.heartbeat(now, p.origin)
	}
	c.progressOf(now, p)
}

// stepUnsigned takes a message that says it is from somebody. All that it can do is
// to bring records, and to ask.
func (c *Core) stepUnsigned(now time.Duration, m Message) {
	_, fresh := c.saidAt(now, m)
	p := c.peers[m.From]
	if p == nil {
		switch b := m.Body.(type) {
		case *Batch:
			c.apply = append(c.apply, b.Records...) // they are asked for once their origin is known
		case *Full:
			c.stepFull(now, fresh)
		}
		return
	}
	if b, is := m.Body.(wire.Tagged); is && !c.verifyMAC(p, m, b) {
		return
	}
	current := m.Epoch == p.epoch
	switch b := m.Body.(type) {
	case *Batch:
		c.stepRecords(p, m.Epoch, b.First, b.Head, b.Records, c.verifyBatchMAC(p, m, b))
	case *Ack:
		if current {
			c.stepAck(p, b.At, b.Roll)
		}
	case *RangeRequest:
		if c.mayAsk(now, p, current, fresh) {
			c.stepRangeRequest(now, p, b)
		}
	case *RangeReply:
		c.stepRangeReply(now, p, b)
	case *StateRequest:
		if c.mayAsk(now, p, current, fresh) {
			c.stepStateRequest(now, p, b)
		}
	case *StateReply:
		c.stepStateReply(now, p, b)
	case *Compare:
		if c.mayAsk(now, p, current, fresh) {
			c.stepCompare(now, p, b)
		}
	case *Supply:
		if !c.Full() && (fresh || p.echoes) {
			c.mend(b.Records...)
		}
	case *Full:
		c.stepFull(now, fresh)
	}
}

// metOurselves takes a message of our own origin.
func (c *Core) metOurselves(now time.Duration, m Message) {
	if _, fresh := c.saidAt(now, m); fresh && m.Epoch < c.cfg.Epoch && tellsOfCopy(m) {
		c.copies++
	}
	if !c.isAnothers(m) {
		return
	}
	said := Position{Epoch: m.Epoch}
	if b, beats := m.Body.(*Heartbeat); beats {
		said.Seq = b.N
	}
	if !c.superseded {
		c.superseded, c.reached, c.reachedAt = true, said, now
		return
	}
	_, fresh := c.saidAt(now, m)
	if fresh && !c.copied && c.reached.Before(said) {
		c.copied = true
		b := c.newHeartbeat(now)
		b.Views = []VectorEntry{{Origin: c.cfg.Origin, At: Position{Epoch: max(said.Epoch, c.cfg.Epoch+1)}}}
		c.broadcast(b)
	}
	c.reached = later(c.reached, said)
}

// tellsOfCopy reports whether m is the last word of a process that has met another one with
// its folder: it says that its own streams are in a later epoch. It is signed by
// the folder's key, so nobody else can say that.
func tellsOfCopy(m Message) bool {
	b, ok := m.Body.(*Heartbeat)
	return ok && slices.ContainsFunc(b.Views, func(v VectorEntry) bool {
		return v.Origin == m.From && v.At.Epoch > m.Epoch
	})
}

// Copies counts the members that have said that another process runs from a copy of
// their folder.
func (c *Core) Copies() uint64 { return c.copies }

func (c *Core) stepFull(now time.Duration, fresh bool) {
	if fresh {
		c.fullAt, c.met, c.metAt = now, true, now
	}
}

// isAnothers reports whether a message that is signed by the key of this folder
// can't be ours: it is of a later epoch, or of this one and from further on. Ours may
// come late. What is not signed shows nothing: anybody can say it.
func (c *Core) isAnothers(m Message) bool {
	if !wire.IsSigned(m.Body) || m.Epoch != c.cfg.Epoch {
		return wire.IsSigned(m.Body) && m.Epoch > c.cfg.Epoch
	}
	b, ok := m.Body.(*Heartbeat)
	return ok && (b.N > c.heartbeats || b.Head > c.own.head)
}

// TickWithin is how soon Tick must follow whatever has happened to a Core.
const TickWithin = 5 * time.Millisecond

// Next returns when Tick is due if nothing happens until then: within TickWithin of the
// last one while there is something to wait for, such as an answer, and else at the
// next heartbeat. So a cluster at rest costs next to nothing.
func (c *Core) Next() time.Duration {
	if c.waits() {
		return min(c.tickedAt+TickWithin, c.nextAt)
	}
	return c.nextAt
}

// waits reports whether something is under way that a time-out may end.
func (c *Core) waits() bool {
	u := &c.comparing
	if !c.Synced() || c.pull != nil || u.with != 0 || len(u.suspects) > 0 {
		return true
	}
	return slices.ContainsFunc(c.list, func(p *peer) bool {
		return p.received < p.head || p.lost
	})
}

// Tick does what is due: a heartbeat, repairs, time-outs. Call it within TickWithin of
// whatever has happened, and at Next, with the wall clock's reading beside the other.
func (c *Core) Tick(now time.Duration, wall rescind.Millis) {
	c.tickedAt = now
	c.setWall(now, wall)
	if now >= c.nextAt {
		c.nextAt = now + HeartbeatEvery
		c.heartbeat(now, 0)
		c.guideNewcomers(now)
	}
	if now-c.othersAt >= aliveWithin {
		c.others = nil
	}
	c.trimLogs()
	c.repair(now)
	c.pullState(now)
	c.compare(now)
	c.forgetSilent(now)
	c.release(now)
	c.progress(now)
	c.settleFounder(now)
}

// Connected says that a transport may reach somebody whom it did not. A node that has met nobody yet then sends
// its next heartbeat at the next Tick, since its start waits for the answer. It also asks again for the first
// part of a transfer: it may have heard the donor before its transport knew the way there.
func (c *Core) Connected() {
	if !c.met {
		c.nextAt = min(c.nextAt, c.tickedAt)
	}
	if c.pull != nil && c.pull.views == nil {
		c.sendTo(c.pull.donor, c.pull.request())
	}
}

// SetForgetAfter replaces Config.ForgetAfter.
func (c *Core) SetForgetAfter(d time.Duration) { c.cfg.ForgetAfter = d }

// Leave tells everybody that this node goes.
func (c *Core) Leave() { c.broadcast(&Leave{Head: c.own.head}) }

// Synced reports whether, since it was started, this node has once held all
// that some member said it holds, or is the first of its cluster.
//
// Of a named member it reports whether its folder counts, and whether in this life
// it has held what a majority of the members holds.
func (c *Core) Synced() bool {
	if c.named != nil {
		return c.synced && c.named.counts()
	}
	return c.synced || c.founded
}

// Superseded reports whether the cluster has met this node's data folder in a
// later epoch: another process runs from a copy of it, or it was restored from
// an old copy by a machine whose clock is behind. Nobody listens to this epoch.
func (c *Core) Superseded() bool { return c.superseded }

// Copied reports whether the other process of a superseded node lives: it says one thing after
// another. Else this node's folder is an older copy. known is false until that is clear,
// which takes 1.25 s at the most.
func (c *Core) Copied(now time.Duration) (copied, known bool) {
	return c.copied, c.copied || now-c.reachedAt >= aliveWithin
}

// Reached returns the epoch by which this node is superseded: the next one of its folder must be
// above. 0: it is not.
func (c *Core) Reached() uint64 { return c.reached.Epoch }

// Durable returns the number of the last own record that is committed.
func (c *Core) Durable() uint64 { return c.durable }

func (c *Core) broadcast(b Body) { c.sendTo(0, b) }

func (c *Core) sendTo(to Origin, b Body) {
	if b, is := b.(wire.Tagged); is && !c.addMAC(to, b) {
		return
	}
	c.send = append(c.send, Outgoing{to, Message{From: c.cfg.Origin, Epoch: c.cfg.Epoch, Body: b}})
}

// stepRecords takes records of p's stream. They are applied whoever has sent them, and in
// whichever epoch, which can only help; the numbers, and the length that p gives its
// stream, are taken only if they are p's. A head of 0 says nothing.
func (c *Core) stepRecords(p *peer, epoch, first, head uint64, records []rescind.Record, numbered bool) {
	current := numbered && epoch == p.epoch
	if current && !p.reaches(max(head, first+uint64(len(records)))) {
		c.refused.Numbers++
		c.apply = append(c.apply, records...) // a surplus revocation harms nobody
		return
	}
	held := p.past
	if epoch == p.epoch {
		held = p.at()
	}
	if !current && !held.Before(Position{Epoch: epoch, Seq: first + uint64(len(records)) - 1}) {
		return // sent again, it must not go to the disk again
	}
	switch {
	case current && p.logged:
		c.apply = append(c.apply, p.add(first, records)...)
	case c.Full(), p.logged && epoch == p.epoch:
		c.apply = append(c.apply, records...)
	default:
		if current {
			records = p.add(first, records)
		}
		c.take(records)
	}
	if current {
		p.head, p.stated = max(p.head, head), max(p.stated, head)
	}
}

// Full reports whether as many records wait for the disk as may. The caller
// then proposes no more until Advance.
func (c *Core) Full() bool { return len(c.uncommitted) >= maxUncommitted }

func (c *Core) take(records []rescind.Record) {
	if c.apply == nil {
		c.apply = slices.Clip(records) // spares the copy of a part of the state
	} else {
		c.apply = append(c.apply, records...)
	}
	c.uncommitted = append(c.uncommitted, records...)
}

// stepAck takes p's acknowledgement of our stream.
func (c *Core) stepAck(p *peer, at Position, r *MemberConfig) {
	if c.named != nil && r.IsVoter() && at.Epoch == c.cfg.Epoch && at.Seq <= c.own.received {
		p.count(r, at.Seq)
		c.named.moved = true
	}
	if c.named != nil && !r.IsVoter() {
		return // it counts for nothing yet (I3)
	}
	if at.Epoch != c.cfg.Epoch || at.Seq <= p.acked || at.Seq > c.own.received {
		return
	}
	p.acked = at.Seq
	c.acks = append(c.acks, PeerAck{Origin: p.origin, Name: p.shown(), Seq: at.Seq})
}
