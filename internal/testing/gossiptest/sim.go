package gossiptest

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"rescind"
	"rescind/filter"
	"rescind/gossip"
	"rescind/internal/protocol/identity"
	"rescind/internal/protocol/recordfmt"
)

// Options configures the cluster and the faults of a simulation. Each float64 field is a probability, and a tick is
// 2 ms of virtual time.
type Options struct {
	ForgetAfter      time.Duration // sets gossip.Config.ForgetAfter; 0 means one hour
	HeartbeatEntries int           // sets gossip.Config.HeartbeatEntries
	MaxPeers         int           // sets gossip.Config.MaxPeers
	MaxMembers       int           // sets gossip.Config.MaxMembers

	Nodes     int
	Day       time.Duration // how long faults are injected
	Bound     time.Duration // how long the cluster may take to converge after the faults stop
	Loss      float64
	Duplicate float64
	Delay     time.Duration // the maximum of a message's uniformly random delay
	Commit    time.Duration // the maximum of a commit's uniformly random duration
	Write     float64       // per node and tick: the node accepts a batch of revocations
	Cut       float64       // per tick: one direction of a link fails for up to two seconds
	Part      float64       // per tick: the cluster is partitioned in two for up to three seconds
	Crash     float64       // per tick: a node crashes, and restarts within two seconds
	Leave     float64       // per tick: a node leaves gracefully, and restarts within two seconds
	Rollback  float64       // per crash: the node restarts from an old copy of its disk
	Skew      time.Duration // the maximum offset of a wall clock from the true time, in either direction
	Step      float64       // per tick: one wall clock jumps by up to a day, for up to two seconds
	// StepAll is the probability per tick that all wall clocks jump together by minutes to years, for up to two
	// seconds.
	StepAll  float64
	Believe  time.Duration // sets gossip.Config.BelieveAfter; 0 means one hour
	Skip     float64       // per applied record: the node silently fails to merge it
	Slow     float64       // per node: its commits and incoming messages take ten times as long
	Withdraw bool          // Some revocations withdraw an issuer.
	Suspend  bool          // Some revocations suspend or reinstate a subject.
	Named    bool          // The cluster has a fixed member list; otherwise any node may join.
	Rogue    float64       // per tick: a simulated holder of the cluster key sends false messages
	Wipe     float64       // per tick: a named member's data directory is replaced by an empty one
	Ghost    float64       // per Wipe: the process with the old directory keeps running
	Change   float64       // per tick: the last named member is removed from the list, or added again
	Resize   float64       // per tick: the member list is resized without restarts; do not combine with Change
	Edit     float64       // per tick: the member list is edited at random; do not combine with Change or Resize
	Staying  int           // how many of the first nodes every Edit keeps in the list
	Founders int           // the number of nodes in the initial member list; 0 means all
	Replay   float64       // per tick: a recorded message is sent again, to its receiver or a random node
	// Night is the length of an outage of all nodes early in the run. Messages from before the outage are replayed
	// until the run ends.
	Night time.Duration
	Store bool // Nodes use the real store, on disks that lose unsynced writes.
}

const tick = 2 * time.Millisecond

// Sim is one run of the simulator.
type Sim struct {
	opt   Options
	rng   *rand.Rand
	now   time.Duration
	nodes []*node
	queue map[time.Duration][]delivery
	cut   map[[2]int]time.Duration // the time until which each link is down
	calm  bool
	// Messages above this size are lost, even without faults; 0 means no limit.
	narrow   int
	lose     func(gossip.Body) bool            // selects messages that are lost even without faults; may be nil
	alter    func(from int, b gossip.Body)     // modifies messages before they are sent; may be nil
	scanPart int                               // the maximum number of records in one scan
	next     uint64                            // a counter that makes digests unique
	written  map[rescind.Digest]rescind.Record // all records that were ever written, merged by digest
	acked    []acked
	decided  []recordfmt.Decision            // all suspensions and reinstatements
	compared int                             // the bytes sent for anti-entropy
	relayed  int                             // the number of messages sent by a node other than their author
	latency  time.Duration                   // a delay for every message, in addition to Options.Delay
	lag      map[[2]int]time.Duration        // a further delay for each link
	lasting  bool                            // No record expires during the run.
	hidden   rescind.Digest                  // an injected fault: snapshots omit this record
	history  []string                        // the log of events; nil disables logging
	verified map[[identity.SigSize]byte]bool // caches the result of verifying each signature
	dataDirs int                             // the number of data directories that were replaced
	apart    int                             // how many of the last entries of Sim.nodes are not in the member list
	edited   [][]string                      // the values that the setting has had, if Options.Edit is set
	inEffect map[uint64][]string             // the member lists that have taken effect, by number; nil skips the check
	lost     map[rescind.Digest]bool         // records lost in a rollback; no node is required to hold them
	broken   error                           // the errors of stores and cores, which end the run
	recorded []delivery                      // the messages kept for replay
	ancient  []delivery                      // the messages recorded before the outage (Options.Night)
	// skipped holds the records that some node silently failed to merge. Anti-entropy must repair these.
	skipped map[rescind.Digest]bool
}

type delivery struct {
	from, to int
	bytes    []byte
}

// acked is a revocation that a node has reported to its client as stored. It must never be lost.
type acked struct {
	node   int
	place  gossip.Position // the position in the origin's stream
	record rescind.Record
	at     time.Duration
}

type disk struct {
	records    map[rescind.Digest]rescind.Record
	clock      rescind.Millis // the last trusted time; a restart skips records that had expired by then
	trials     gossip.ClockTrials
	epoch      uint64
	own        uint64
	watermarks map[gossip.Origin]gossip.Position
	notes      map[gossip.Origin]gossip.StoredPeer
	complete   bool
	founder    gossip.Origin // the cluster's identity, if it has no fixed member list
	// promised holds, for each origin, the highest position that the node has acknowledged while it used this disk.
	promised     map[gossip.Origin]gossip.Position
	memberConfig gossip.MemberConfigState // the member configuration of a named member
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
	origin     gossip.Origin // derived from key
	name       string
	void       uint64        // Incarnations up to this number were rolled back.
	heartbeatN uint64        // the number of the node's latest heartbeat
	setting    []string      // the node's configured list of members
	reloadAt   time.Duration // when the running node reloads the list; 0 for never
	edits      []edit        // the values of the setting that have yet to reach the node
	ghost      bool          // The process still runs although it was replaced.
	core       *gossip.Core  // nil while the node is down
	set        *filter.Set
	disk       disk
	old        disk     // an earlier copy of disk, for rollbacks
	dataDir    *dataDir // nil unless Options.Store is set
	commit     *gossip.Commit
	commitAt   time.Duration
	upAt       time.Duration
	tickAt     time.Duration // when Core.Tick is due
	changed    bool          // The core or disk has changed since checkChanged.
	vector     bool          // The core or disk has changed since checkVector.
	works      bool          // The core has changed since the last Ready.
	due        time.Duration // when Core.Ready must be called even without input; 0 for never
	startedAt  time.Duration
	heard      []hearing // the heartbeats received from each node, by index

	rolledBack   map[gossip.Origin]gossip.Position // the highest watermarks that the disk had before a rollback
	own          []rescind.Record                  // the node's own records of this epoch, in order
	acknowledged uint64                            // how many of its own records the node has acknowledged
	lacks        []acked                           // acknowledged records that the node has not received yet
	// others holds, for each other node, the records that its disk covered when this node started. It is nil once
	// this node has caught up.
	others  [][]acked
	sweeps  uint64
	slow    bool
	skew    time.Duration // the offset of the node's wall clock from the true time
	rightAt time.Duration // when the node's clock is corrected after a jump
	right   time.Duration // the clock's offset after the correction at rightAt
}

// trueTime returns the time that a correct wall clock shows.
func (s *Sim) trueTime() rescind.Millis { return dawn.Add(s.now) }

func (s *Sim) wall(n *node) rescind.Millis { return s.trueTime().Add(n.skew) }

// dawn is the wall-clock time at virtual time 0.
const dawn = rescind.Millis(1_790_000_000_000)

// keyOf returns the key for one of node i's data directories, which are numbered from 0.
func keyOf(i, dataDir int) identity.Key {
	return identity.Of([identity.SeedSize]byte{byte(i), byte(dataDir), byte(dataDir >> 8)})
}

// firstKeys holds the key of each node's first data directory, because deriving a key is slow.
var firstKeys = func() (keys [256]identity.Key) {
	for i := range keys {
		keys[i] = keyOf(i, 0)
	}
	return keys
}()

func origin(i int) gossip.Origin { return gossip.Origin(firstKeys[i].Origin()) }

// New creates a simulation and starts its nodes.
func New(seed uint64, opt Options) *Sim {
	s := &Sim{
		scanPart: 20,
		opt:      opt, rng: rand.New(rand.NewPCG(seed, 0)), now: time.Second,
		queue: map[time.Duration][]delivery{}, cut: map[[2]int]time.Duration{}, lost: map[rescind.Digest]bool{},
		verified: map[[identity.SigSize]byte]bool{}, inEffect: map[uint64][]string{},
		written: map[rescind.Digest]rescind.Record{}, skipped: map[rescind.Digest]bool{},
	}
	s.apart = opt.Nodes - cmp.Or(opt.Founders, opt.Nodes)
	if opt.Edit > 0 {
		s.edited = [][]string{s.setting()}
	}
	for i := range opt.Nodes {
		n := &node{
			index: i, key: firstKeys[i], origin: origin(i), name: fmt.Sprint("n", i), disk: emptyDisk(),
			slow:       s.rng.Float64() < opt.Slow,
			rolledBack: map[gossip.Origin]gossip.Position{},
		}
		n.disk.clock = s.trueTime() // Start with a confirmed clock, as in a long-running cluster.
		n.old = n.disk.clone()
		if opt.Store {
			n.dataDir = newDataDir()
		}
		n.skew = time.Duration(s.rng.Int64N(2*int64(opt.Skew)+1)) - opt.Skew
		s.nodes = append(s.nodes, n)
		if opt.Edit > 0 && s.isMember(n) {
			n.setting = s.setting()
		}
		if s.mayStart(n) {
			s.open(n)
		}
	}
	return s
}

// Run injects faults for Options.Day, and then waits for the cluster to converge. It returns the first violation of
// an invariant, or nil.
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
	s.endFaults()
	for end := s.now + s.opt.Bound; s.now < end; {
		s.endChanges()
		s.endResizing()
		s.endEdits()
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

// open starts node n. Like a real process, it first increments the epoch on disk.
func (s *Sim) open(n *node) {
	var previous gossip.Position
	if n.disk.epoch != 0 {
		previous = gossip.Position{Epoch: n.disk.epoch, Seq: n.disk.own}
	}
	n.disk.epoch, n.disk.own = max(n.disk.epoch+1, uint64(s.now/time.Millisecond)), 0
	loaded := n.disk
	if n.dataDir != nil {
		var err error
		if loaded, err = s.openDataDir(n, previous); err != nil {
			s.broken = errors.Join(s.broken, err)
		}
	}
	n.set = filter.New(filter.Options{Key: [32]byte{1}})
	expiredBy := min(loaded.clock, s.wall(n))
	// Load the records in a fixed order. The load order determines the order in which the set is later scanned, and a
	// seed must replay identically.
	for _, r := range slices.SortedFunc(maps.Values(loaded.records), func(a, b rescind.Record) int {
		return recordfmt.PlaceOf(a).Compare(recordfmt.PlaceOf(b))
	}) {
		if !r.IsPastRetention(expiredBy) {
			n.set.Merge(r)
		}
	}
	n.lacks = slices.Clone(s.acked)
	s.listen(n)
	if n.others = s.claimedByOthers(n); s.opt.Named {
		n.others = nil // With named members, checkBound applies instead.
	}
	n.core = gossip.New(gossip.Config{
		Origin:           n.origin,
		Key:              n.key,
		Epoch:            n.disk.epoch,
		Name:             n.name,
		Members:          s.membership(n),
		Previous:         previous,
		Watermarks:       maps.Clone(loaded.watermarks),
		Notes:            maps.Clone(loaded.notes),
		Complete:         n.disk.complete,
		Founder:          n.disk.founder,
		ForgetAfter:      cmp.Or(s.opt.ForgetAfter, time.Hour),
		CompareEvery:     2 * time.Second,
		HeartbeatEntries: s.opt.HeartbeatEntries,
		MaxPeers:         s.opt.MaxPeers,
		MaxMembers:       s.opt.MaxMembers,
		ExpiryTime:       loaded.clock,
		ClockTrials:      n.disk.trials,
		BelieveAfter:     s.opt.Believe,
	}, s.now, s.wall(n))
	n.own, n.acknowledged, n.commit, n.tickAt, n.changed = nil, 0, nil, s.now, true
	s.note("n%d starts in epoch %d with %d records", n.index, n.disk.epoch, len(n.disk.records))
}

// claimedByOthers returns one list for each node other than n: the acknowledged records that the node claims to have on
// disk. A node claims its own records, and other nodes' records up to its stored watermarks.
func (s *Sim) claimedByOthers(n *node) (by [][]acked) {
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
