package gossiptest

import (
	"slices"
	"testing"
	"time"

	"rescind"
	"rescind/gossip"
	"rescind/internal/protocol/recordfmt"
	"rescind/internal/testing/fixtures"
)

// These scenarios run on a network without random faults. Random simulations rarely produce them.

const never = 1000 * time.Hour

type scenario struct {
	*Sim
	t *testing.T
}

func newScenario(t *testing.T, nodes int) scenario {
	return scenario{New(1, Options{Nodes: nodes, Commit: 4 * time.Millisecond, ForgetAfter: 5 * time.Second}), t}
}

func (s scenario) run(d time.Duration) {
	s.t.Helper()
	for end := s.now + d; s.now < end; {
		if err := s.step(); err != nil {
			s.t.Fatal(err)
		}
	}
}

func (s scenario) down(i int) { n := s.nodes[i]; n.core, n.commit, n.upAt = nil, nil, never }
func (s scenario) up(i int)   { s.nodes[i].upAt = 0 }

func (s scenario) wipe(i int) {
	s.nodes[i].disk = emptyDisk()
}

func (s scenario) writes(i, n int) {
	for range n {
		s.write(s.nodes[i])
	}
}

// complete waits until node i has caught up, and then fails unless it holds everything.
func (s scenario) complete(i int) {
	s.t.Helper()
	for end := s.now + 20*time.Second; s.nodes[i].core == nil || !s.nodes[i].core.Synced(); {
		s.run(tick)
		if s.now > end {
			s.t.Fatalf("n%d never synchronises", i)
		}
	}
	s.holdsAll(i)
}

func (s scenario) holdsAll(i int) {
	s.t.Helper()
	if lacks := s.lacks(i); lacks > 0 {
		s.t.Errorf("n%d lacks %d of %d", i, lacks, len(s.acked))
	}
}

// lacks counts the acknowledged, unexpired records that node i does not hold.
func (s scenario) lacks(i int) (n int) {
	for _, a := range s.acked {
		if s.required(a.record) && !s.nodes[i].refuses(a.record) {
			n++
		}
	}
	return n
}

func (s scenario) known(i int) bool {
	_, known := s.nodes[i].core.Staleness(s.now)
	return known
}

// Two empty nodes that start together are not ready until they hold the records of an existing member.
func TestJoinersDoNotCatchUpFromEachOther(t *testing.T) {
	t.Parallel()
	s := newScenario(t, 3)
	s.down(1)
	s.down(2)
	s.wipe(1)
	s.wipe(2)
	s.writes(0, 500)
	s.run(time.Second)
	s.down(0)
	s.up(0) // Start a second epoch, so that joining nodes need its base.
	s.run(time.Second)
	s.up(1)
	s.up(2)
	s.complete(1)
	s.complete(2)
}

func TestColdStart(t *testing.T) {
	t.Parallel()
	s := newScenario(t, 3)
	s.writes(0, 5)
	s.run(time.Second)
	for i := range s.nodes {
		s.down(i)
		s.up(i)
	}
	for i := range s.nodes {
		s.complete(i)
	}
}

// The records of a member that is gone permanently reach a node that was down or partitioned the whole time.
func TestForgottenMember(t *testing.T) {
	t.Parallel()
	for _, partition := range []bool{false, true} {
		s := newScenario(t, 3)
		s.writes(0, 3)
		s.writes(1, 3)
		s.run(2 * time.Second)
		if partition {
			for _, i := range []int{0, 2} {
				s.cut[[2]int{i, 1}], s.cut[[2]int{1, i}] = never, never
			}
		} else {
			s.down(1)
		}
		s.writes(2, 3)
		s.run(time.Second)
		s.down(2)
		s.run(7 * time.Second)
		if partition && s.known(1) {
			t.Error("a node that has lost everybody states a bound")
		}
		clear(s.cut)
		s.up(1)
		s.run(10 * time.Second)
		s.complete(1)
		if !s.known(0) || !s.known(1) {
			t.Errorf("partition %v: staleness known %v and %v after the dead member was forgotten",
				partition, s.known(0), s.known(1))
		}
	}
}

// A restarted node that remembers a dead member does not make the others list that member again.
func TestRestartRevivesNobody(t *testing.T) {
	t.Parallel()
	s := newScenario(t, 4)
	s.writes(3, 2)
	s.run(2 * time.Second)
	s.down(1)
	s.down(3)
	s.run(7 * time.Second)
	for range 5 {
		s.up(1)
		s.run(2 * time.Second)
		for i := range 3 {
			if !s.known(i) {
				t.Errorf("at %v the staleness of n%d is unknown", s.now, i)
			}
		}
		s.down(1)
		s.run(100 * time.Millisecond)
	}
}

// A node that restarts from an old copy of its disk is not ready until it holds everything that it had
// acknowledged.
func TestRolledBackDataDir(t *testing.T) {
	t.Parallel()
	for _, away := range []time.Duration{
		0, 50 * time.Millisecond, 100 * time.Millisecond, 150 * time.Millisecond, 200 * time.Millisecond,
		250 * time.Millisecond,
	} {
		s := newScenario(t, 3)
		s.writes(0, 3)
		s.run(time.Second)
		old := s.nodes[0].disk.clone()
		s.down(0)
		s.up(0)
		s.run(time.Second)
		s.writes(0, 5)
		s.run(time.Second)
		s.down(0)
		for d := range s.nodes[0].disk.records {
			// Exempt the lost records from the checks of each step. complete still requires them.
			s.lost[d] = true
		}
		s.nodes[0].disk = old.clone()
		s.run(away)
		s.up(0)
		s.complete(0)
	}
}

// A departed member still counts until the others hold all records that it acknowledged.
func TestLeaverWithAGap(t *testing.T) {
	t.Parallel()
	s := newScenario(t, 3)
	s.run(time.Second)
	s.cut[[2]int{0, 1}] = s.now + 300*time.Millisecond
	s.writes(0, 3)
	s.run(300 * time.Millisecond)
	s.nodes[0].core.Leave()
	if err := s.ready(s.nodes[0]); err != nil {
		t.Fatal(err)
	}
	s.run(20 * time.Millisecond)
	s.down(0)
	s.run(3 * time.Second) // Each step checks the staleness bounds.
	s.holdsAll(1)
	if !s.known(1) {
		t.Error("the staleness of n1 is unknown after the leaver's records arrived")
	}
}

// A snapshot transfer completes after every source has timed out once and the current source has died.
func TestTransferLeavesADeadSource(t *testing.T) {
	t.Parallel()
	s := newScenario(t, 3)
	s.down(2)
	s.wipe(2)
	s.writes(0, 500)
	s.writes(1, 500)
	s.run(time.Second)
	for i := range 2 {
		s.down(i)
		s.up(i)
	}
	s.run(2 * time.Second)
	s.up(2)
	s.run(300 * time.Millisecond)
	for i := range 2 { // The sources send heartbeats, but receive no requests.
		s.cut[[2]int{2, i}] = s.now + 4*time.Second
	}
	s.run(4 * time.Second)
	s.down(1)
	s.complete(2)
}

// If every restart creates a new data directory, heartbeats stay bounded, acknowledged positions are remembered
// (W2), and no node requests snapshots repeatedly.
func TestManyForgottenMembers(t *testing.T) {
	t.Parallel()
	gone := fixtures.Sample(31, 37) // A heartbeat may report 30 streams.
	s := newScenario(t, gone+3)
	for i := range gone + 1 {
		s.writes(i, 1)
	}
	s.run(2 * time.Second)
	for i := range gone {
		s.down(i)
	}
	s.run(10 * time.Second)
	s.down(gone)
	s.up(gone)
	s.run(3 * time.Second)
	asked := 0
	for end := s.now + 3*time.Second; s.now < end; {
		s.run(tick)
		for _, queue := range s.queue {
			for _, d := range queue {
				if m, err := gossip.DecodeBy(d.bytes, unseen); err == nil {
					if _, ok := m.Body.(*gossip.StateRequest); ok {
						asked++
					}
				}
			}
		}
	}
	if asked > 0 {
		t.Errorf("the state is asked for %d times in a calm cluster", asked)
	}
	for i := gone; i < gone+3; i++ {
		s.complete(i)
		if told := len(s.nodes[i].core.Held()); told > 30 {
			t.Errorf("n%d tells of %d streams", i, told)
		}
		if n := len(s.nodes[i].disk.watermarks); n < gone {
			t.Errorf("n%d remembers only %d streams on its disk", i, n)
		}
	}
}

// Records that a partitioned node acknowledged before it crashed reach the others when it returns much later.
func TestAcknowledgedAndDeadBeforeSending(t *testing.T) {
	t.Parallel()
	s := newScenario(t, 3)
	s.run(time.Second)
	for i := 1; i < 3; i++ {
		s.cut[[2]int{0, i}] = never
	}
	s.writes(0, 10)
	s.run(50 * time.Millisecond)
	told := len(s.acked)
	s.down(0)
	clear(s.cut)
	s.writes(1, 10)
	s.run(time.Minute) // This is longer than members stay listed.
	if told == 0 {
		t.Fatal("nothing was acknowledged")
	}
	s.up(0)
	s.complete(0)
	s.run(time.Second)
	for i := range 3 {
		s.holdsAll(i)
	}
}

// If a node's last batch is lost, its heartbeats reveal the gap.
func TestLastMessageBeforeSilence(t *testing.T) {
	t.Parallel()
	s := newScenario(t, 3)
	s.run(time.Second)
	for i := 1; i < 3; i++ {
		s.cut[[2]int{0, i}] = s.now + 20*time.Millisecond
	}
	s.writes(0, 1)
	s.run(2*gossip.HeartbeatEvery + 50*time.Millisecond) // two heartbeats and a round trip
	for i := 1; i < 3; i++ {
		s.holdsAll(i)
	}
}

// Heartbeats that arrive a minute late, or twice, do not lower a staleness bound.
func TestHeartbeatsHeldBack(t *testing.T) {
	t.Parallel()
	s := newScenario(t, 3)
	s.run(time.Second)
	held := map[time.Duration][]delivery{}
	for end := s.now + 3*time.Second; s.now < end; {
		for at, queue := range s.queue {
			for _, d := range queue {
				if d.from == 0 && d.to == 1 {
					held[at+time.Minute] = append(held[at+time.Minute], d)
					held[at+time.Minute+time.Second] = append(held[at+time.Minute+time.Second], d)
				}
			}
		}
		s.run(tick)
	}
	s.cut[[2]int{0, 1}] = never
	s.cut[[2]int{2, 1}] = never
	s.writes(0, 5)
	for at, queue := range held {
		s.queue[at] = append(s.queue[at], queue...)
	}
	s.run(65 * time.Second) // Each step checks the staleness bounds.
	if asOf, known := s.nodes[1].core.Staleness(s.now); known && s.now-asOf < time.Minute {
		t.Errorf("n1 hears nobody but a minute's old messages and states a bound of %v", s.now-asOf)
	}
}

// A node that was paused for ten seconds reports that staleness until it has caught up.
func TestPausedNode(t *testing.T) {
	t.Parallel()
	s := newScenario(t, 3)
	s.run(2 * time.Second)
	paused := s.nodes[1]
	core := paused.core
	paused.core, paused.upAt = nil, never
	s.writes(0, 5)
	s.run(4 * time.Second)
	paused.core = core
	if asOf, known := core.Staleness(s.now); known && s.now-asOf < 4*time.Second {
		t.Errorf("a node that wakes claims a bound of %v", s.now-asOf)
	}
	s.run(2 * time.Second)
	s.holdsAll(1)
	if asOf, known := core.Staleness(s.now); !known || s.now-asOf > s.usualStaleness() {
		t.Errorf("two seconds later its bound is %v, %v", s.now-asOf, known)
	}
}

// A node that learns indirectly of a departure counts the departed member until it holds all of that member's
// records, even if the reporting peer lacks some.
func TestLeaverWithAGapByIndirectReport(t *testing.T) {
	t.Parallel()
	s := newScenario(t, 3)
	s.run(time.Second)
	for i := 1; i < 3; i++ {
		s.cut[[2]int{0, i}] = s.now + 300*time.Millisecond
	}
	s.writes(0, 3)
	s.run(300 * time.Millisecond)
	s.cut[[2]int{0, 2}] = never // n2 misses the leave message.
	s.nodes[0].core.Leave()
	if err := s.ready(s.nodes[0]); err != nil {
		t.Fatal(err)
	}
	s.run(10 * time.Millisecond)
	s.down(0)              // Stop n0 before n1 can request the missing records.
	s.run(3 * time.Second) // Each step checks the staleness bounds.
	for i := 1; i < 3; i++ {
		if asOf, known := s.nodes[i].core.Staleness(s.now); known && s.now-asOf < time.Second && s.lacks(i) > 0 {
			t.Errorf("n%d lacks %d and claims to be fresh", i, s.lacks(i))
		}
	}
}

// Nodes that start simultaneously become ready even if each cannot reach one of the others.
func TestColdStartOfAPartialMesh(t *testing.T) {
	t.Parallel()
	s := newScenario(t, 4)
	s.writes(0, 5)
	s.run(2 * time.Second)
	for i := range s.nodes {
		s.down(i)
	}
	for _, link := range [][2]int{{0, 2}, {1, 3}} {
		s.cut[link], s.cut[[2]int{link[1], link[0]}] = never, never
	}
	for i := range s.nodes {
		s.up(i)
	}
	for i := range s.nodes {
		s.complete(i)
	}
}

// A record that a snapshot omitted is present by the time the node is ready.
func TestTransferIsVerified(t *testing.T) {
	t.Parallel()
	// The number of records determines which side of the anti-entropy round lists them.
	for _, writes := range []int{10, 30, 100, 300, 1000} {
		s := newScenario(t, 2)
		s.down(1)
		s.wipe(1)
		s.writes(0, writes)
		s.run(time.Second)
		s.down(0)
		s.up(0) // Start a second epoch, so that the joining node needs its base.
		s.run(time.Second)
		long := slices.IndexFunc(s.acked, func(a acked) bool {
			return a.record.ExpiresAt > s.trueTime().Add(recordfmt.BucketWidth)
		})
		s.hidden = s.acked[long].record.Digest
		s.skipped[s.hidden] = true // Each step exempts the record, but complete requires it.
		s.up(1)
		s.complete(1)
	}
}

// A node whose clock stepped back by a day keeps its records, but does not resurrect them on nodes that have
// dropped them.
func TestClockSteppedBackBringsNothingBack(t *testing.T) {
	t.Parallel()
	s := newScenario(t, 3)
	for range 300 {
		s.write(s.nodes[0])
	}
	s.run(2 * time.Second)
	s.nodes[1].skew = -24 * time.Hour
	s.run(rescind.RetentionMargin / 2) // The short-lived revocations expire on the other nodes.
	before := s.compared
	s.run(10 * time.Second)
	if grown := s.compared - before; grown > 10_000 {
		t.Errorf("%d bytes of comparisons in ten seconds of calm", grown)
	}
	if s.nodes[0].set.Len() >= s.nodes[1].set.Len() {
		t.Errorf("n0 holds %d records and n1, which forgets nothing, %d", s.nodes[0].set.Len(), s.nodes[1].set.Len())
	}
}
