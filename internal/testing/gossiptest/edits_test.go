package gossiptest

import (
	"slices"
	"testing"
	"time"
)

// editingDay returns the options for a seed, for a cluster whose member list is edited about once a second.
func editingDay(seed uint64) Options {
	opt := namedDay(seed)
	opt.Change, opt.Rollback, opt.Ghost, opt.Store, opt.Write = 0, 0, 0, false, 0.004
	opt.Edit = []float64{0.001, 0.002, 0.004}[seed/7%3]
	shape := [][3]int{{5, 3, 3}, {7, 5, 4}, {6, 5, 4}, {5, 4, 3}, {5, 3, 0}, {6, 4, 2}, {5, 5, 3}}[seed%7]
	opt.Nodes, opt.Founders, opt.Staying = shape[0], shape[1], shape[2]
	opt.Loss, opt.Day = opt.Loss/2, 10*time.Second
	if seed%4 != 0 {
		opt.Wipe = 0
	}
	return opt
}

// TestSimEdits simulates overlapping changes of cluster.members.
func TestSimEdits(t *testing.T) {
	const leftBehind = 1112     // Two members keep a proposal that has lost, while the others need them for the next step.
	const missedBootstrap = 531 // A member that stays has not recovered yet, so the removed ones must keep running.
	runSeeds(t, append(seedsFrom(*namedFrom, int(*namedSeeds)/4), leftBehind, missedBootstrap), editingDay)
}

// listOf turns "013" into the names n0, n1 and n3.
func listOf(digits string) (names []string) {
	for _, d := range digits {
		names = append(names, "n"+string(d))
	}
	return names
}

// newEditing starts a cluster of the first nodes, and lets it acknowledge some records.
func newEditing(t *testing.T, founders int) scenario {
	s := scenario{New(1, Options{Nodes: 7, Founders: founders, Named: true, Edit: 1, Commit: 4 * time.Millisecond}), t}
	s.lasting, s.calm = true, true
	s.run(2 * time.Second)
	s.writes(0, 3)
	s.run(time.Second)
	return s
}

// edit changes the setting, and lets it reach the given hosts.
func (s scenario) edit(list, hosts string) {
	s.edited = append(s.edited, listOf(list))
	for _, d := range hosts {
		n := s.nodes[d-'0']
		n.edits = append(n.edits, edit{names: s.setting()})
	}
}

// awaitEdit waits until the setting is in effect at all of its members, and each can have a record acknowledged.
func (s scenario) awaitEdit() {
	s.t.Helper()
	for end := s.now + 20*time.Second; s.converged() != nil; s.run(100 * time.Millisecond) {
		if s.now > end {
			s.t.Fatal(s.converged())
		}
	}
	for _, n := range s.remaining() {
		s.confirms(n.index)
	}
}

func TestOverlappingEditsConverge(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		founders int
		edits    [][2]string // each is a list, and the hosts that it reaches
		stopped  []int       // the removed members that stop before the last edit
	}{
		"six at one host, then four":   {5, [][2]string{{"012345", "05"}, {"0123", "123"}, {"0123", "0"}}, []int{4, 5}},
		"six at two hosts, then four":  {5, [][2]string{{"012345", "01"}, {"0123", "23"}, {"0123", "01"}}, []int{4}},
		"six at a majority, then four": {5, [][2]string{{"012345", "0145"}, {"0123", "23"}, {"0123", "01"}}, nil},
		"six at two hosts, then three": {5, [][2]string{{"012345", "01"}, {"012", "012"}}, []int{3, 4}},
		"six in effect, then three":    {5, [][2]string{{"012345", "01235"}, {"012", "012"}}, nil},
		"six, four, and five again":    {5, [][2]string{{"012345", "0"}, {"0123", "12"}, {"01234", "012"}}, nil},
		"another name in one place":    {3, [][2]string{{"013", "03"}, {"014", "14"}, {"014", "0"}}, nil},
		"either of two names goes":     {4, [][2]string{{"012", "0"}, {"013", "13"}, {"013", "0"}}, []int{2}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newEditing(t, c.founders)
			for _, e := range c.edits[:len(c.edits)-1] {
				s.edit(e[0], e[1])
				s.writes(1, 1)
				s.run(1500 * time.Millisecond)
			}
			for _, i := range c.stopped {
				s.retire(s.nodes[i])
			}
			last := c.edits[len(c.edits)-1]
			s.edit(last[0], last[1])
			s.awaitEdit()
		})
	}
}

// The members that stay are too few to grow the list further, or to be half of the setting. So the new members must
// join a list that still has the name which the setting removes.
func TestNewMembersJoinBeforeANameIsRemoved(t *testing.T) {
	t.Parallel()
	for _, list := range []string{"01345", "023456"} {
		t.Run(list, func(t *testing.T) {
			s := newEditing(t, 3)
			s.edit(list, list)
			s.awaitEdit()
		})
	}
}

// Earlier releases matched reports by the number of their list, and could store the following states for good.
func TestStuckMembersOfEarlierReleasesConverge(t *testing.T) {
	t.Parallel()
	type stored struct {
		hosts         string
		number        uint64
		names, before string
	}
	for name, c := range map[string]struct {
		founders int
		setting  string
		states   []stored
	}{
		"one withdraws six":       {5, "0123", []stored{{"0", 3, "01234", "012345"}, {"123", 2, "0123", ""}}},
		"two withdraw six":        {5, "0123", []stored{{"01", 3, "01234", "012345"}, {"23", 2, "0123", ""}}},
		"one has withdrawn twice": {5, "0123", []stored{{"0", 5, "01234", "012345"}, {"123", 2, "0123", ""}}},
		"two proposals":           {5, "0123", []stored{{"01", 2, "012345", "01234"}, {"23", 2, "0123", "01234"}}},
		"two lists in effect":     {4, "012345", []stored{{"01", 2, "01234", ""}, {"23", 2, "01235", ""}}},
		"two lists have moved on": {4, "012345", []stored{{"03", 2, "01234", ""}, {"12", 4, "01235", "0125"}}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newEditing(t, c.founders)
			for _, n := range s.nodes {
				s.retire(n)
			}
			for _, state := range c.states {
				for _, d := range state.hosts {
					r := &s.nodes[d-'0'].disk.memberConfig
					r.List, r.Names, r.Before = state.number, listOf(state.names), listOf(state.before)
					r.Configured, r.Requested = listOf(c.setting), state.names != c.setting
				}
			}
			s.edit(c.setting, c.setting)
			s.inEffect = nil // The stored states already break the rule of one list for each number.
			s.awaitEdit()
		})
	}
}

// Members whose settings differ must keep acknowledging, and must not keep outbidding each other.
func TestDifferentSettingsLeaveTheListAlone(t *testing.T) {
	t.Parallel()
	s := newEditing(t, 5)
	s.edit("012345", "01")
	s.edit("0123", "23")
	s.run(8 * time.Second)
	for i := range 5 {
		if s.confirms(i); s.quorum(i).List > 2 || !s.known(i) {
			t.Errorf("n%d has %+v", i, s.quorum(i))
		}
	}
}

// A member that is cut off while its setting keeps changing must not later impose its outdated list on the others.
func TestCutOffMemberDoesNotRunAhead(t *testing.T) {
	t.Parallel()
	s := newEditing(t, 5)
	for i := range s.nodes {
		s.cut[[2]int{0, i}], s.cut[[2]int{i, 0}] = never, never
	}
	s.run(1500 * time.Millisecond)
	s.edit("012", "12")
	s.edit("0123", "3")
	for _, list := range []string{"0124", "01234", "0134", "012"} {
		s.edit(list, "0")
		s.run(time.Second)
	}
	if q := s.quorum(0); q.List != 2 || !slices.Equal(q.Before, listOf("01234")) {
		t.Errorf("n0 has %+v", q)
	}
	clear(s.cut)
	s.awaitEdit()
}
