package follow

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"runtime"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"rescind"
	"rescind/filter"
	"rescind/gossip"
	"rescind/internal/identity"
	"rescind/internal/ranges"
)

// The simulation drives real cores of members, feeds, parents and children through a
// bad minute in virtual time, and holds every claim of a follower against what is true.

var (
	simSeeds = flag.Uint64("sim.seeds", 8, "how many seeds TestSimulation runs")
	simFirst = flag.Uint64("sim.first", 1, "the first of them; a failing seed replays with -sim.first=N -sim.seeds=1")
)

const (
	simTick = 5 * time.Millisecond
	simDay  = 20 * time.Second // of trouble
	simCalm = 25 * time.Second // in which all must come to hold all
	simWall = 1_800_000_000_000
)

// mistake is one that the code does not make, and that the simulation must find.
type mistake string

const (
	noMistake     mistake = ""
	onlyNews      mistake = "the feed gets only what the set did not know"
	statedEarly   mistake = "what is held is stated before its records are in the feed"
	alwaysWhole   mistake = "any place of the feed is taken for one without gaps"
	noBound       mistake = "the parent's own staleness is not added"
	echoOvertakes mistake = "echoes overtake records"
)

type world struct {
	rng     *rand.Rand
	now     time.Duration
	calm    bool
	plant   mistake
	members []*simMember
	all     []*simNode // that somebody may follow: members first
	readers []*simReader
	acked   []ackedRecord
	written int
	claims  int
}

// ackedRecord is a revocation that its origin has acknowledged.
type ackedRecord struct {
	rescind.Record
	at     time.Duration
	origin gossip.Origin
	place  gossip.Position
}

// simNode is what members and followers share: a set, and a feed of it.
type simNode struct {
	name string
	set  *filter.Set
	feed *Feed
	down bool
	of   *simFollower // nil: a member
	held int          // of world.acked, as far as claims have spoken of them
}

type simMember struct {
	simNode
	core    *gossip.Core
	key     identity.Key
	origin  gossip.Origin // that of key
	epoch   uint64
	inbox   []arriving
	commit  *gossip.Commit
	done    time.Duration
	upAt    time.Duration
	pending []ackedRecord
	late    []rescind.Record // for statedEarly
	disk    struct {
		records   map[rescind.Digest]rescind.Record
		frontiers map[gossip.Origin]gossip.Position
		notes     map[gossip.Origin]gossip.Note
		own       gossip.Position
		complete  bool
	}
}

type arriving struct {
	at time.Duration
	m  gossip.Message
}

func newSet() *filter.Set { return filter.New(filter.Options{Key: [32]byte{1}}) }

func newWorld(seed uint64, plant mistake) *world {
	w := &world{rng: rand.New(rand.NewPCG(seed, 0)), plant: plant}
	for i := range 3 {
		key := identity.Of([identity.SeedSize]byte{byte(i)})
		m := &simMember{key: key, origin: gossip.Origin(key.Origin())}
		m.name = fmt.Sprint("m", i+1)
		m.disk.records, m.disk.frontiers = map[rescind.Digest]rescind.Record{}, map[gossip.Origin]gossip.Position{}
		m.disk.notes = map[gossip.Origin]gossip.Note{}
		w.members, w.all = append(w.members, m), append(w.all, &m.simNode)
		w.start(m)
	}
	for i := range 6 {
		f := newSimFollower(w, i)
		w.all = append(w.all, &f.simNode)
	}
	for i := range 2 {
		w.readers = append(w.readers, newSimReader(w, i))
	}
	return w
}

func (w *world) wall() rescind.Millis { return simWall + rescind.Millis(w.now.Milliseconds()) }

// start begins a member's life with what is on its disk.
func (w *world) start(m *simMember) {
	m.epoch++
	m.down, m.set, m.commit, m.inbox, m.pending, m.held = false, newSet(), nil, nil, nil, 0
	for _, r := range m.disk.records {
		m.set.Merge(r)
	}
	m.core = gossip.New(gossip.Config{
		Origin: m.origin, Key: m.key, Epoch: m.epoch, Name: m.name, Previous: m.disk.own, Complete: m.disk.complete,
		Frontiers: maps.Clone(m.disk.frontiers), Notes: maps.Clone(m.disk.notes), ForgetAfter: time.Hour, CompareEvery: 2 * time.Second,
	}, w.now, w.wall())
	core := m.core
	m.feed = NewFeed(FeedConfig{Name: m.name, Scan: m.set.Scan, Snapshots: 4, ring: 1 << 9, Tell: func() Told {
		asOf, known := core.Staleness(w.now)
		t := Told{Known: known && core.Synced(), Bound: w.now - asOf}
		if w.plant == noBound {
			t.Bound = 0
		}
		return t
	}})
}

func (w *world) stepMember(m *simMember) {
	if m.down {
		if w.now >= m.upAt {
			w.start(m)
		}
		return
	}
	slices.SortStableFunc(m.inbox, func(a, b arriving) int { return int(a.at - b.at) })
	for len(m.inbox) > 0 && m.inbox[0].at <= w.now {
		in := m.inbox[0].m
		m.inbox = m.inbox[1:]
		if b, ok := in.Body.(*gossip.Batch); ok {
			w.merge(&m.simNode, b.Records, false) // as a node does, before its core has it
		}
		m.core.Step(w.now, in)
		w.workMember(m)
	}
	if w.now < simDay && w.rng.IntN(8) == 0 {
		w.revoke(m)
	}
	if m.commit != nil && w.now >= m.done {
		w.committed(m)
	}
	m.core.Tick(w.now, w.wall())
	w.workMember(m)
	w.acknowledge(m)
	w.publishMember(m)
	if !w.calm && w.rng.IntN(1500) == 0 {
		m.down, m.upAt = true, w.now+time.Duration(w.rng.IntN(3000))*time.Millisecond
	}
}

func (w *world) publishMember(m *simMember) {
	if m.core.Synced() {
		m.feed.Publish(m.core.Held(), m.core.Gapless() || w.plant == alwaysWhole)
	}
}

func (w *world) revoke(m *simMember) {
	w.written++
	k := rescind.Key{Scope: rescind.ScopeJTI, Issuer: "i", ID: fmt.Sprint(w.written)}
	r := rescind.Record{Digest: m.set.Digest(k), IssuedBefore: rescind.Ever, ExpiresAt: w.wall() + 3_600_000}
	m.set.Merge(r)
	seq := m.core.Propose([]rescind.Record{r})
	m.feed.Append(r)
	m.pending = append(m.pending, ackedRecord{Record: r, origin: m.origin, place: gossip.Position{Epoch: m.epoch, Seq: seq}})
}

// merge puts records into a node's set, and tells its feed where asked.
func (w *world) merge(n *simNode, records []rescind.Record, feed bool) {
	for _, r := range records {
		_, changed := n.set.Merge(r)
		if feed && (changed || w.plant != onlyNews) {
			n.feed.Append(r)
		}
	}
}

func (w *world) workMember(m *simMember) {
	r := m.core.Ready(w.now)
	if w.plant == statedEarly {
		w.merge(&m.simNode, r.Apply, false)
		m.late, r.Apply = append(m.late, r.Apply...), nil
		if w.now%(50*time.Millisecond) == 0 {
			r.Apply, m.late = m.late, nil
		}
	}
	w.merge(&m.simNode, r.Apply, true)
	w.merge(&m.simNode, r.Heal, true)
	for _, out := range r.Send {
		for _, to := range w.members {
			if to == m || to.down || out.To != 0 && out.To != to.origin || !w.calm && w.rng.IntN(10) == 0 {
				continue
			}
			decoded, err := gossip.Decode(out.Message.Append(nil))
			if err != nil {
				panic(err)
			}
			to.inbox = append(to.inbox, arriving{w.now + time.Duration(w.rng.IntN(20))*time.Millisecond, decoded})
		}
	}
	for _, s := range r.Scans {
		records, next, done := m.set.Scan(s.Cursor, min(s.Most, 64))
		m.core.Scanned(s, records, next, done)
	}
	for _, c := range r.Compares {
		m.core.Compared(w.now, c, c.Against(m.set, ranges.FirstUnswept(w.wall(), gossip.CompareSpan)))
	}
	if r.Commit != nil {
		m.commit, m.done = r.Commit, w.now+time.Duration(w.rng.IntN(10))*time.Millisecond
	}
}

func (w *world) committed(m *simMember) {
	for _, r := range m.commit.Records {
		m.disk.records[r.Digest] = r.Join(m.disk.records[r.Digest])
	}
	maps.Copy(m.disk.frontiers, m.commit.Frontiers)
	maps.Copy(m.disk.notes, m.commit.Notes)
	for _, o := range m.commit.Forget {
		delete(m.disk.frontiers, o)
	}
	m.disk.complete = m.disk.complete || m.commit.Complete
	m.disk.own = gossip.Position{Epoch: m.epoch, Seq: m.commit.Own}
	m.commit = nil
	m.core.Advance()
}

// acknowledge tells callers of what is on the disk, once the others' bounds speak of it.
func (w *world) acknowledge(m *simMember) {
	if !m.core.Counted() {
		return
	}
	for len(m.pending) > 0 && m.pending[0].place.Seq <= m.core.Durable() {
		a := m.pending[0]
		a.at = w.now
		w.acked, m.pending = append(w.acked, a), m.pending[1:]
	}
}

// check holds what a follower claims against what is true.
func (w *world) check(f *simFollower) error {
	if bound, known := f.child.Staleness(f.clock()); known {
		return w.claim(&f.simNode, bound)
	}
	return nil
}

// claim checks that n holds all that was acknowledged longer than bound ago.
func (w *world) claim(n *simNode, bound time.Duration) error {
	for n.held < len(w.acked) && w.acked[n.held].at <= w.now-bound {
		if a := w.acked[n.held]; !n.set.Refuses(a.Record) && w.spokenOf(a) {
			return fmt.Errorf(
				"at %v: %s claims to be %v behind and lacks what %v acknowledged at %v",
				w.now,
				n.name,
				bound,
				a.origin,
				a.at,
			)
		}
		n.held++
		w.claims++
	}
	return nil
}

// spokenOf reports whether the bounds of all members speak of what a's origin has
// acknowledged. One that died before it had answered a member does not count there.
func (w *world) spokenOf(a ackedRecord) bool {
	return !slices.ContainsFunc(w.members, func(m *simMember) bool {
		return !m.down && m.origin != a.origin && !slices.ContainsFunc(m.core.Members(w.now), func(p gossip.Member) bool {
			return p.Origin == a.origin && p.Counts
		})
	})
}

// checkVector holds a follower's vector against what it holds.
func (w *world) checkVector(f *simFollower) error {
	held, _ := f.child.Held()
	for _, a := range w.acked {
		i, found := Vector(held).find(a.origin)
		if found && held[i].Covers(a.place) && !f.set.Refuses(a.Record) {
			return fmt.Errorf("at %v: %s says that it holds %v of %v, and lacks %v", w.now, f.name, held[i], a.origin, a.place)
		}
	}
	return nil
}

func (w *world) run() error {
	for ; w.now < simDay+simCalm; w.now += simTick {
		w.calm = w.now >= simDay
		for _, m := range w.members {
			w.stepMember(m)
		}
		for _, n := range w.all[len(w.members):] {
			if err := w.stepFollower(n.of); err != nil {
				return err
			}
			if w.now%(200*time.Millisecond) == 0 {
				if err := w.checkVector(n.of); err != nil {
					return err
				}
			}
		}
		for _, r := range w.readers {
			if err := w.stepReader(r); err != nil {
				return err
			}
		}
	}
	for _, r := range w.readers {
		if !r.known || w.now-r.asOf > 3*time.Second {
			return fmt.Errorf("%s is %v behind (%v) after the calm", r.name, w.now-r.asOf, r.known)
		}
	}
	for _, n := range w.all[len(w.members):] {
		if bound, known := n.of.child.Staleness(n.of.clock()); !known || bound > 3*time.Second {
			return fmt.Errorf("%s is %v behind (%v) after the calm; it is %v, path %x", n.name, bound, known, n.of.child.State(), n.of.child.told.Path)
		}
		for _, a := range w.acked {
			if !n.set.Refuses(a.Record) {
				return fmt.Errorf("%s never came to hold what %v acknowledged at %v", n.name, a.origin, a.at)
			}
		}
	}
	return nil
}

// TestSimulation runs as many seeds at once as there are processors.
func TestSimulation(t *testing.T) {
	var claims atomic.Int64
	var seeds errgroup.Group
	seeds.SetLimit(runtime.GOMAXPROCS(0))
	for seed := *simFirst; seed < *simFirst+*simSeeds; seed++ {
		seeds.Go(func() error {
			w := newWorld(seed, noMistake)
			if err := w.run(); err != nil {
				return fmt.Errorf("seed %d: %w", seed, err)
			}
			claims.Add(int64(w.claims))
			return nil
		})
	}
	if err := seeds.Wait(); err != nil {
		t.Error(err)
	}
	if claims.Load() == 0 {
		t.Error("no follower claimed anything")
	}
	t.Logf("%d revocations were spoken of by claims", claims.Load())
}

// TestSimulationFindsMistakes keeps the simulation able to fail.
func TestSimulationFindsMistakes(t *testing.T) {
	for _, plant := range []mistake{onlyNews, statedEarly, alwaysWhole, noBound, echoOvertakes} {
		t.Run(string(plant), func(t *testing.T) {
			for seed := uint64(1); seed <= 30; seed++ {
				if err := newWorld(seed, plant).run(); err != nil {
					t.Logf("seed %d: %v", seed, err)
					return
				}
			}
			t.Error("not found in 30 seeds")
		})
	}
}
