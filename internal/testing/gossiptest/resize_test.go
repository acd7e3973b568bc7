package gossiptest

import (
	"slices"
	"strings"
	"testing"
	"time"
)

// resizingDay starts with one, three or five members, whose number changes while they run.
func resizingDay(seed uint64) Options {
	opt := namedDay(seed)
	opt.Change, opt.Rollback, opt.Resize = 0, 0, 0.004
	opt.Nodes = []int{3, 5, 5, 4, 7}[seed%5]
	opt.Founders = []int{1, 3, 5, 1, 3}[seed%5]
	return opt
}

func TestSimResize(t *testing.T) {
	runSeeds(t, seedsFrom(*namedFrom, int(*namedSeeds)/5), resizingDay)
}

func newResizing(t *testing.T, founders, nodes int) scenario {
	s := scenario{New(1, Options{Nodes: nodes, Founders: founders, Named: true, Commit: 4 * time.Millisecond}), t}
	s.lasting = true
	s.run(2 * time.Second)
	s.writes(0, 3)
	s.run(time.Second)
	return s
}

// setSize changes the setting, and lets these running nodes load it.
func (s scenario) setSize(size int, nodes ...int) {
	s.apart = s.opt.Nodes - size
	for _, i := range nodes {
		s.nodes[i].reloadAt = s.now
	}
}

// awaitResized waits for the setting to take effect. The first node must state a bound all the while.
func (s scenario) awaitResized() {
	s.t.Helper()
	for end := s.now + 20*time.Second; !s.resized(); s.run(tick) {
		if s.now > end || !s.known(0) {
			s.t.Fatalf("the list is not %v, or n0 states no bound: %+v", s.setting(), s.quorum(0))
		}
	}
	for i := range s.setting() {
		s.complete(i)
	}
}

// confirms revokes at node i, and fails unless a majority acknowledges the record.
func (s scenario) confirms(i int) {
	s.t.Helper()
	s.writes(i, 2)
	s.run(500 * time.Millisecond)
	if n := s.nodes[i]; n.acknowledged == 0 || n.acknowledged != uint64(len(n.own)) {
		s.t.Errorf("a majority has %d of the %d records of n%d", n.acknowledged, len(n.own), i)
	}
}

func TestListGrowsAndShrinksWhileMembersRun(t *testing.T) {
	t.Parallel()
	s := newResizing(t, 1, 9)
	for _, size := range []int{3, 9, 5, 3, 6} { // the last step brings removed members back with their old disks
		running := make([]int, min(size, len(s.setting())))
		for i := range running {
			running[i] = i
		}
		s.setSize(size, running...)
		for i := range s.nodes {
			if s.up(i); i >= size {
				s.down(i)
			}
		}
		s.awaitResized()
		s.confirms(size - 1)
	}
}

// A longer list needs a larger majority. Members must not begin a step that takes their majority away.
func TestListDoesNotGrowBeyondItsMajority(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		from, to, absent int
		running          []int
	}{{1, 3, 2, []int{0}}, {3, 4, 2, []int{0, 1}}} {
		s := newResizing(t, c.from, c.to)
		s.down(c.absent)
		s.run(2 * time.Second)
		s.setSize(c.to, c.running...)
		s.run(3 * time.Second)
		s.confirms(0)
		q := s.quorum(0)
		if q.Size != c.from || !strings.Contains(strings.Join(q.Notes, ""), "the list grows once") {
			t.Errorf("%d to %d: %+v", c.from, c.to, q)
		}
		s.up(c.absent)
		s.awaitResized()
	}
}

func TestFirstMemberRestartsWhileItsListGrows(t *testing.T) {
	t.Parallel()
	s := newResizing(t, 1, 3)
	s.setSize(3, 0)
	for s.nodes[0].disk.memberConfig.Before == nil {
		s.run(tick)
	}
	s.down(0)
	s.up(0)
	for i := range 3 {
		s.complete(i)
	}
}

// The first member may not know yet that the other two have formed a majority without it. It then cannot be the only
// witness of a replaced disk.
func TestFirstMemberAloneWitnessesNoReplacedDisk(t *testing.T) {
	t.Parallel()
	s := newResizing(t, 1, 3)
	s.setSize(3, 0)
	for memberConfig := &s.nodes[0].disk.memberConfig; len(memberConfig.Known) < 3; {
		s.run(tick)
	}
	s.empty(s.nodes[1])
	s.empty(s.nodes[2])
	s.run(6 * time.Second)
	if q := s.quorum(0); q.Before == nil || s.nodes[1].disk.memberConfig.Intact || s.nodes[2].disk.memberConfig.Intact {
		t.Errorf("a replaced disk counts with one witness: %+v", q)
	}
}

// A copy from before the growth has a list of one, which is a majority without any peer.
func TestOldCopyOfTheFirstMemberRejoins(t *testing.T) {
	t.Parallel()
	s := newResizing(t, 1, 3)
	old := s.nodes[0].disk.clone()
	s.setSize(3, 0)
	s.awaitResized()
	s.confirms(1)
	s.down(0)
	s.nodes[0].disk = old
	s.up(0)
	for end := s.now + time.Second; s.now < end; {
		_ = s.step() // n0 states a wrong bound until it reaches a peer, which is a known limit
	}
	s.run(5 * time.Second)
	if q := s.quorum(0); q.Size != 3 || !q.IsVoter || s.nodes[0].disk.memberConfig.Number < 2 {
		t.Fatalf("n0 has not rejoined as a new incarnation: %+v", q)
	}
	s.holdsAll(0)
	s.confirms(0)
}

// Added nodes start before the members have loaded the setting, and the members ignore them until then.
func TestAddedNodesBootstrapNoSecondCluster(t *testing.T) {
	t.Parallel()
	s := newResizing(t, 1, 3)
	s.setSize(3)
	s.run(time.Second)
	if err := s.nodes[1].core.Named().AcceptLoss(); err != nil { // This lets a majority bootstrap.
		t.Fatal(err)
	}
	s.run(6 * time.Second)
	for _, i := range []int{1, 2} {
		if q := s.quorum(i); q.List != 0 || !strings.Contains(q.Blocked, "n0 reports that the list is n0:") {
			t.Errorf("n%d: %+v", i, q)
		}
	}
}

func TestOneMembersSettingChangesNoList(t *testing.T) {
	t.Parallel()
	s := newResizing(t, 5, 5)
	s.setSize(3, 0)
	s.run(5 * time.Second)
	if q := s.quorum(1); q.List != 1 || !slices.Equal(s.quorum(0).Before, q.Names) {
		t.Errorf("n0 has %+v, and n1 has %+v", s.quorum(0), q)
	}
}
