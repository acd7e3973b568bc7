package gossiptest

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"rescind"
	"rescind/filter"
	"rescind/gossip"
	"rescind/internal/identity"
	"rescind/internal/recordfmt"
)

// Options sets how bad the day is. Probabilities are per message or per tick.
type Options struct {
	ForgetAfter    time.Duration // of gossip.Config; 0 means one hour
	HeartbeatViews int           // likewise
	MaxPeers       int           // likewise
	MaxMembers     int           // likewise

	Nodes     int
	Day       time.Duration // of trouble
	Bound     time.Duration // in which the healed cluster must converge
	Loss      float64
	Duplicate float64
	Delay     time.Duration // at most, uniformly
	Commit    time.Duration // at most, uniformly
	Write     float64       // per node and tick
	Cut       float64       // of one direction of a link, per tick; cuts last up to two seconds
	Part      float64       // per tick: the nodes fall into two parts that don't reach each other, for up to three seconds
	Crash     float64       // per tick; a crashed node is back within two seconds
	Leave     float64       // per tick; a node that has left gracefully is back within two seconds
	Rollback  float64       // of a crash: the node comes back with an old copy of its disk
	Skew      time.Duration // of a wall clock from the true time, at most, either way
	Step      float64       // per tick: a wall clock jumps by up to a day, and is set right within two seconds
	// per tick: all wall clocks jump together, by minutes to years, and are set right within two seconds
	StepAll  float64
	Believe  time.Duration // of gossip.Config.BelieveAfter; 0 means one hour
	Skip     float64       // per applied record: it is not merged, and nobody notices
	Slow     float64       // of nodes: their commits and what they are sent take ten times as long
	Withdraw bool          // issuers are withdrawn now and then
	Suspend  bool          // subjects are suspended and reinstated now and then
	Named    bool          // the members are named
	Rogue    float64       // per tick: somebody who has the cluster's key says what is not true, see lies
	Wipe     float64       // per tick: the folder of a named member is replaced by an empty one
	Ghost    float64       // of those: the process with the old folder lives on
	Change   float64       // per tick: the last of the named members is taken from the list, or put back
	Resize   float64       // per tick: running members load a setting with another number of names; not with Change
	Founders int           // how many of the nodes the first setting names; 0 means all
	Replay   float64       // per tick: a message that was recorded is sent again, to whom it was sent or to anybody
	Night    time.Duration // how long all are down after the first moments, of which messages are sent again to the end
	Store    bool          // the nodes have the real store, on disks that lose what was not synced

	// Deprecated: Use HeartbeatViews.
	BeatViews int
}

const tick = 2 * time.Millisecond

// Sim is one run.
type Sim struct {
	opt      Options
	rng      *rand.Rand
	now      time.Duration
	nodes    []*node
	queue    map[time.Duration][]delivery
	cut      map[[2]int]time.Duration // until
	calm     bool
	narrow   int                               // bytes; larger messages are lost, also in calm; 0: none
	lose     func(gossip.Body) bool            // messages that are lost, also in calm; nil: none
	alter    func(from int, b gossip.Body)     // changes messages before they are sent; may be nil
	scanPart int                               // records that a node scans at a time at the most
	next     uint64                            // for fresh digests
	written  map[rescind.Digest]rescind.Record // the join of all that was revoked, by whomever
	acked    []acked
	decided  []recordfmt.Decision            // all suspensions and reinstatements
	compared int                             // bytes sent to compare and to heal
	relayed  int                             // messages that another than their author has sent
	latency  time.Duration                   // of every message, beside Options.Delay
	lag      map[[2]int]time.Duration        // on top of that, from one node to another
	lasting  bool                            // nothing lapses within the run
	hidden   rescind.Digest                  // from transfers of the state, by mistake
	history  []string                        // nil: nobody wants to know
	verified map[[identity.SigSize]byte]bool // what each signature of which the outcome is known proves
	folders  int                             // that were made anew
	apart    int                             // so many of the last nodes are not in the setting
	lost     map[rescind.Digest]bool         // by rollback: the promises no longer cover them
	broken   error                           // a promise of the store's
	recorded []delivery                      // messages of which copies are kept, see replay
	ancient  []delivery                      // those from before the night
	// some node has not merged them and does not know it: comparisons must find them
	skipped map[rescind.Digest]bool
}

type delivery struct {
	from, to int
	bytes    []byte
}

// acked is a record that its origin has acknowledged.
type acked struct {
	node   int
	place  gossip.Position // in its stream
	record rescind.Record
	at     time.Duration
}

type disk struct {
	records    map[rescind.Digest]rescind.Record
	clock      rescind.Millis // by which records have lapsed in memory
	trials     gossip.ClockTrials
	epoch      uint64
	own        uint64
	watermarks map[gossip.Origin]gossip.Position
	notes      map[gossip.Origin]gossip.StoredPeer
	complete   bool
	founder    gossip.Origin // of the cluster
	// the furthest position of each origin that was acknowledged from this disk
	promised map[gossip.Origin]gossip.Position
	roll     gossip.MemberConfigState // of a named member
}

func emptyDisk() disk {
	return disk{
		records: map[rescind.Digest]rescind.Record{}, watermarks: map[gossip.Origin]gossip.Position{},
		notes: map[gossip.Origin]gossip.StoredPeer{}, promised: map[gossip.Origin]gossip.Position{},
	}
}

func (d disk) clone() disk {
	d.records, d.watermarks, d.promised = maps.Clone(d.records), maps.Clone(d.watermarks), maps.Clone(d.promised)
	d.notes = maps.Clone(d.notes)
	return d
}

type node struct {
	refused refused

	index      int
	key        identity.Key
	origin     gossip.Origin // of key
	name       string
	void       uint64        // the incarnation of its folder that went back to an older copy, and all before
	heartbeatN uint64        // of its last heartbeat
	setting    []string      // who the named members are, as it was last told
	reloadAt   time.Duration // when it loads the setting while it runs; 0: never
	ghost      bool          // its folder was replaced, and it lives on
	core       *gossip.Core  // nil while down
	set        *filter.Set
	disk       disk
	old        disk    // some earlier copy
	folder     *folder // nil unless Options.Store
	commit     *gossip.Commit
	commitAt   time.Duration
	upAt       time.Duration
	tickAt     time.Duration // when the core's Tick is due
	changed    bool          // something has happened to the core, or to the disk, since checkChanged
	vector     bool          // likewise, since checkVector
	works      bool          // likewise, since the last Ready
	due        time.Duration // when the core has work without anything happening; 0: it has not
	startedAt  time.Duration
	heard      []hearing // of each node, by index

	rolledBack map[gossip.Origin]gossip.Position // watermarks of disks that old copies have replaced
	own        []rescind.Record                  // of this epoch, number 1 first
	told       uint64                            // how many of them have been acknowledged
	lacks      []acked                           // what has been acknowledged and was not here yet
	// what the disk of each other node vouched for when this one started; nil once it has synchronised
	others  [][]acked
	sweeps  uint64
	slow    bool
	skew    time.Duration // of its wall clock
	rightAt time.Duration // when a clock that has jumped is set right
	right   time.Duration // the skew then
}

// trueTime is the true wall clock.
func (s *Sim) trueTime() rescind.Millis { return dawn.Add(s.now) }

func (s *Sim) wall(n *node) rescind.Millis { return s.trueTime().Add(n.skew) }

// dawn is when every run begins.
const dawn = rescind.Millis(1_790_000_000_000)

// keyOf returns the key of the given folder of a node, the first being 0.
func keyOf(i, folder int) identity.Key {
	return identity.Of([identity.SeedSize]byte{byte(i), byte(folder), byte(folder >> 8)})
}

// firstOrigins are those of the first folders of nodes.
var firstOrigins = func() (origins [256]gossip.Origin) {
	for i := range origins {
		origins[i] = gossip.Origin(keyOf(i, 0).Origin())
	}
	return origins
}()

func origin(i int) gossip.Origin { return firstOrigins[i] }

// New prepares a run.
func New(seed uint64, opt Options) *Sim {
	opt.HeartbeatViews = cmp.Or(opt.HeartbeatViews, opt.BeatViews)
	s := &Sim{
		scanPart: 20,
		opt:      opt, rng: rand.New(rand.NewPCG(seed, 0)), now: time.Second,
		queue: map[time.Duration][]delivery{}, cut: map[[2]int]time.Duration{}, lost: map[rescind.Digest]bool{},
		verified: map[[identity.SigSize]byte]bool{},
		written:  map[rescind.Digest]rescind.Record{}, skipped: map[rescind.Digest]bool{},
	}
	s.apart = opt.Nodes - cmp.Or(opt.Founders, opt.Nodes)
	for i := range opt.Nodes {
		n := &node{
			index: i, key: keyOf(i, 0), origin: origin(i), name: fmt.Sprint("n", i), disk: emptyDisk(),
			slow:       s.rng.Float64() < opt.Slow,
			rolledBack: map[gossip.Origin]gossip.Position{},
		}
		n.disk.clock = s.trueTime() // as if the cluster had run for long
		n.old = n.disk.clone()
		if opt.Store {
			n.folder = newFolder()
		}
		n.skew = time.Duration(s.rng.Int64N(2*int64(opt.Skew)+1)) - opt.Skew
		s.nodes = append(s.nodes, n)
		if s.mayStart(n) {
			s.open(n)
		}
	}
	return s
}

// Run runs the day and the calm after it, and returns the first promise that
// was broken.
func (s *Sim) Run() (err error) {
	defer func() { err = errors.Join(err, s.close()) }()
	if err := s.sleep(); err != nil {
		return err
	}
	for end := s.now + s.opt.Day; s.now < end; {
		s.trouble()
		if err := s.step(); err != nil {
			return err
		}
	}
	s.heal()
	for end := s.now + s.opt.Bound; s.now < end; {
		s.endChanges()
		s.endResizing()
		s.replay(s.ancient)
		if err := s.step(); err != nil {
			return err
		}
		if s.now%(100*time.Millisecond) == 0 && s.opt.Resize == 0 && s.converged() == nil {
			return nil
		}
	}
	if s.opt.Resize > 0 {
		return fmt.Errorf("the list has not become %v within %v", s.setting(), s.opt.Bound)
	}
	return fmt.Errorf("not converged within %v: %w", s.opt.Bound, s.converged())
}

// open starts n as a process does: the epoch is raised on disk first.
func (s *Sim) open(n *node) {
	var previous gossip.Position
	if n.disk.epoch != 0 {
		previous = gossip.Position{Epoch: n.disk.epoch, Seq: n.disk.own}
	}
	n.disk.epoch, n.disk.own = max(n.disk.epoch+1, uint64(s.now/time.Millisecond)), 0
	loaded := n.disk
	if n.folder != nil {
		var err error
		if loaded, err = s.openFolder(n, previous); err != nil {
			s.broken = errors.Join(s.broken, err)
		}
	}
	n.set = filter.New(filter.Options{Key: [32]byte{1}})
	lapsed := min(loaded.clock, s.wall(n))
	// In one order, since that in which a set answers depends on it, and a seed must replay.
	for _, r := range slices.SortedFunc(maps.Values(loaded.records), func(a, b rescind.Record) int {
		return recordfmt.PlaceOf(a).Compare(recordfmt.PlaceOf(b))
	}) {
		if !r.Lapsed(lapsed) {
			n.set.Merge(r)
		}
	}
	n.lacks = slices.Clone(s.acked)
	s.listen(n)
	if n.others = s.vouchedFor(n); s.opt.Named {
		n.others = nil // a majority decides, see checkStaleness
	}
	n.core = gossip.New(gossip.Config{
		Origin:         n.origin,
		Key:            n.key,
		Epoch:          n.disk.epoch,
		Name:           n.name,
		Members:        s.membership(n),
		Previous:       previous,
		Watermarks:     maps.Clone(loaded.watermarks),
		Notes:          maps.Clone(loaded.notes),
		Complete:       n.disk.complete,
		Founder:        n.disk.founder,
		ForgetAfter:    cmp.Or(s.opt.ForgetAfter, time.Hour),
		CompareEvery:   2 * time.Second,
		HeartbeatViews: s.opt.HeartbeatViews,
		MaxPeers:       s.opt.MaxPeers,
		MaxMembers:     s.opt.MaxMembers,
		Confirmed:      loaded.clock,
		ClockTrials:    n.disk.trials,
		BelieveAfter:   s.opt.Believe,
	}, s.now, s.wall(n))
	n.own, n.told, n.commit, n.tickAt, n.changed = nil, 0, nil, s.now, true
	s.note("n%d starts in epoch %d with %d records", n.index, n.disk.epoch, len(n.disk.records))
}

// vouchedFor lists, for each node but n, what its disk vouches for: all of its
// own that it acknowledged, and others' streams up to its watermarks.
func (s *Sim) vouchedFor(n *node) (by [][]acked) {
	for _, q := range s.nodes {
		if q == n {
			continue
		}
		by = append(by, slices.DeleteFunc(slices.Clone(s.acked), func(a acked) bool {
			return a.node != q.index && q.disk.watermarks[origin(a.node)].Before(a.place)
		}))
	}
	return by
}

func (s *Sim) trouble() {
	for _, n := range s.nodes {
		if n.core != nil && s.rng.Float64() < s.opt.Write {
			s.write(n)
		}
	}
	if s.rng.Float64() < s.opt.Cut {
		a, b := s.rng.IntN(len(s.nodes)), s.rng.IntN(len(s.nodes))
		s.cut[[2]int{a, b}] = s.now + time.Duration(s.rng.Int64N(int64(2*time.Second)))
		s.note("nothing goes from n%d to n%d until %v", a, b, s.cut[[2]int{a, b}])
	}
	if s.opt.Part > 0 && s.rng.Float64() < s.opt.Part {
		s.part()
	}
	if s.rng.Float64() < s.opt.Step {
		if n := s.nodes[s.rng.IntN(len(s.nodes))]; n.rightAt == 0 {
			n.right, n.rightAt = n.skew, s.now+s.upTo(2*time.Second)
			n.skew += time.Duration(s.rng.Int64N(int64(48*time.Hour))) - 24*time.Hour
			s.note("the clock of n%d jumps by %v until %v", n.index, n.skew-n.right, n.rightAt)
		}
	}
	if s.rng.Float64() < s.opt.StepAll {
		s.jump()
	}
	s.replay(s.recorded)
	if s.rng.Float64() < s.opt.Crash {
		if n := s.nodes[s.rng.IntN(len(s.nodes))]; n.core != nil {
			s.crash(n)
		}
	}
	if s.opt.Rogue > 0 && s.rng.Float64() < s.opt.Rogue {
		s.lie(s.rng.IntN(len(lies)), s.nodes[s.rng.IntN(len(s.nodes))])
	}
	if s.rng.Float64() < s.opt.Wipe {
		s.replaceFolder(s.nodes[s.rng.IntN(s.opt.Nodes)])
	}
	if s.opt.Change > 0 && s.rng.Float64() < s.opt.Change {
		s.changeList()
	}
	if s.opt.Resize > 0 && s.rng.Float64() < s.opt.Resize {
		s.resize()
	}
	if s.rng.Float64() < s.opt.Leave {
		if n := s.nodes[s.rng.IntN(len(s.nodes))]; n.core != nil {
			s.leave(n)
		}
	}
}

// part divides the nodes at random.
func (s *Sim) part() {
	until, side := s.now+s.upTo(3*time.Second), make([]bool, len(s.nodes))
	for i := range side {
		side[i] = s.rng.IntN(2) == 0
	}
	for i := range side {
		for j := range side {
			if side[i] != side[j] {
				s.cut[[2]int{i, j}] = max(until, s.cut[[2]int{i, j}])
			}
		}
	}
	s.note("parts until %v: %v", until, side)
}

// jump moves all wall clocks together, as of containers of one host, by some minutes
// to some years, ahead or back, for a while.
func (s *Sim) jump() {
	by := time.Duration(float64(10*time.Minute) * math.Pow(2, 17*s.rng.Float64()))
	if s.rng.IntN(2) == 0 {
		by = -by
	}
	until := s.now + s.upTo(2*time.Second)
	for _, n := range s.nodes {
		if n.rightAt == 0 {
			n.right, n.rightAt, n.skew = n.skew, until, n.skew+by
		}
	}
	s.note("all clocks jump by %v until %v", by, until)
}

func (s *Sim) write(n *node) {
	batch := make([]rescind.Record, 1+s.rng.IntN(3))
	for i := range batch {
		s.next++
		batch[i] = rescind.Record{
			Digest:       recordfmt.MakeDigest(rescind.ScopeJTI, s.rng.Uint64(), s.next<<36).OfIssuer(uint32(s.next % issuers)),
			IssuedBefore: rescind.Ever,
			ExpiresAt:    s.expiry(),
		}
		if again := s.rng.IntN(len(s.acked) + 1); s.rng.IntN(8) == 0 && again < len(s.acked) { // revoked again, for longer
			if earlier := s.acked[again].record; !recordfmt.IsDecision(earlier) {
				batch[i].Digest = earlier.Digest
			}
		}
		if s.opt.Suspend && s.next%decideEvery == 1 {
			batch[i] = s.decide(n)
		}
		if s.opt.Withdraw && s.next%withdrawEvery == 0 {
			batch[i] = s.withdrawal(uint32(s.next / withdrawEvery % issuers))
		}
		batch[i], _ = n.set.Merge(batch[i])
		s.written[batch[i].Digest] = batch[i].Join(s.written[batch[i].Digest])
		n.own = append(n.own, batch[i])
	}
	last := n.core.Propose(batch)
	s.touched(n)
	s.note("n%d revokes its numbers up to %d, the last with digest %v", n.index, last, batch[len(batch)-1].Digest)
}

// Of every withdrawEvery records one withdraws one of so many issuers.
const (
	withdrawEvery = 64
	issuers       = 5
)

// withdrawal returns a record that replaces all which an issuer's tokens have caused.
func (s *Sim) withdrawal(issuer uint32) rescind.Record {
	return rescind.Record{
		Digest:       withdrawn(issuer),
		IssuedBefore: rescind.Ever,
		ExpiresAt:    s.trueTime().Add(2*recordfmt.BucketWidth + time.Hour),
	}
}

func withdrawn(issuer uint32) rescind.Digest {
	return recordfmt.MakeDigest(rescind.ScopeIss, uint64(issuer+1)*0x9e3779b97f4a7c15, 0).OfIssuer(issuer)
}

// expiry is now and then so early that the record lapses within the run: it must
// be kept for required at least. The others are compared to the end of the run.
func (s *Sim) expiry() rescind.Millis {
	if s.rng.IntN(10) == 0 && !s.lasting {
		return s.trueTime().Add(s.upTo(8*time.Second) - required)
	}
	return s.trueTime().Add(2*recordfmt.BucketWidth + s.upTo(time.Hour))
}

// required is how long after its expiry a record is needed by the verifier with
// the largest leeway.
const required = rescind.MaxLeeway
