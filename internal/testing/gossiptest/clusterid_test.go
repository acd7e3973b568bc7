package gossiptest

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

// apart runs pairs of nodes that are isolated from all other pairs.
func apart(t *testing.T, pairs int, d time.Duration) scenario {
	s := newScenario(t, 2*pairs)
	for i := range s.nodes {
		for j := range s.nodes {
			if i/2 != j/2 {
				s.cut[[2]int{i, j}] = never
			}
		}
	}
	s.run(d)
	return s
}

func (s scenario) identities() (all []string) {
	for _, n := range s.nodes {
		all = append(all, n.core.Status().Identity)
	}
	return all
}

// Two clusters that were bootstrapped separately merge when they meet, and each member reports this once.
// Restarting all members changes nothing.
func TestClustersMeet(t *testing.T) {
	t.Parallel()
	s := apart(t, 2, 15*time.Second)
	s.writes(0, 3)
	s.writes(3, 3)
	is := s.identities()
	if is[0] == "" || is[0] != is[1] || is[2] == "" || is[2] != is[3] || is[0] == is[2] {
		t.Fatalf("the identities of two and two are %q", is)
	}
	clear(s.cut)
	s.run(15 * time.Second)
	for i, n := range s.nodes {
		status := n.core.Status()
		m, met := status.Meeting, status.Merged
		told := []string{m.Ours.String(), m.Theirs.String()}
		if want := []string{is[i], is[(i+2)%4]}; !met || fmt.Sprint(told) != fmt.Sprint(want) {
			t.Errorf("n%d says that %q have met; want %q", i, told, want)
		}
		s.holdsAll(i)
	}
	one := min(is[0], is[2])
	if got := fmt.Sprint(s.identities()); got != fmt.Sprint([]string{one, one, one, one}) {
		t.Errorf("afterwards they are %s; want %s", got, one)
	}
	for i := range s.nodes {
		s.down(i)
	}
	for i := range s.nodes {
		s.up(i)
	}
	s.run(15 * time.Second)
	for i, n := range s.nodes {
		if met := n.core.Status().Merged; met || n.core.Status().Identity != one {
			t.Errorf("n%d after a restart: identity %s, met %v", i, n.core.Status().Identity, met)
		}
	}
}

// When several clusters meet at once, they agree on one identity, and each member reports the merges at a limited
// rate.
func TestManyClustersMeet(t *testing.T) {
	t.Parallel()
	s := apart(t, 4, 15*time.Second)
	one := slices.Min(s.identities())
	clear(s.cut)
	said, at := 0, time.Duration(0)
	for range 80 {
		s.run(250 * time.Millisecond)
		if status := s.nodes[0].core.Status(); status.Merged && status.MergedAt != at {
			said, at = said+1, status.MergedAt
		}
	}
	if is := s.identities(); slices.Min(is) != one || slices.Max(is) != one {
		t.Errorf("the identities of one cluster are %q; want %s", is, one)
	}
	if said == 0 || said > 3 {
		t.Errorf("a member has said %d times that it has met one of three others", said)
	}
}

// Halves of a cluster that are partitioned during their first seconds form one cluster, and report no merge.
func TestSplitAtTheStart(t *testing.T) {
	t.Parallel()
	s := apart(t, 2, 5*time.Second)
	clear(s.cut)
	s.run(20 * time.Second)
	is := s.identities()
	for i, n := range s.nodes {
		if met := n.core.Status().Merged; met || is[i] == "" || is[i] != is[0] {
			t.Errorf("n%d: identity %q of %q, met %v", i, is[i], is, met)
		}
	}
}
