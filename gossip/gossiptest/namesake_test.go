package gossiptest

import (
	"slices"
	"strings"
	"testing"
	"time"
)

// holder is the index of the process that has the name n0 in withNamesake.
const holder = 3

// withNamesake returns three members and, at index 0, a further process with a new folder and the name n0.
// It has an incarnation, which nobody has noted.
func withNamesake(t *testing.T) scenario {
	s := founded(t, 3)
	s.opt.Ghost = 1
	s.replaceFolder(s.nodes[0])
	clear(s.cut)
	s.run(5 * time.Second)
	return s
}

// A member that has just started has not heard the holder of a name yet. That is no sign that the name is free.
func TestRestartDoesNotFreeAName(t *testing.T) {
	s := withNamesake(t)
	for _, i := range []int{1, 2} {
		s.down(i)
		s.up(i)
		for from := range s.nodes {
			s.cut[[2]int{from, i}] = s.now + 1500*time.Millisecond // joining takes a while
		}
		s.lag = map[[2]int]time.Duration{{holder, i}: 800 * time.Millisecond}
		s.run(5 * time.Second)
		if known := s.nodes[i].disk.roll.Known["n0"]; known.Origin != s.nodes[holder].origin {
			t.Errorf("n%d has given the name of a live member to %v", i, known)
		}
	}
}

// One witness has noted a namesake, which is then stopped. It can't count the holder of the name any more: for
// all that it knows, the namesake became whole and acknowledged records with the third member. Both must say
// so, since the cluster no longer survives the loss of that third.
func TestNamesakeThatWasNoted(t *testing.T) {
	noted := func(t *testing.T) scenario {
		s := withNamesake(t)
		s.sever(holder, 0, 2)
		s.sever(1, 0, 2) // or it would hand on heartbeats
		s.run(3 * time.Second)
		s.down(0)
		clear(s.cut)
		s.run(3 * time.Second)
		return s
	}
	// replace gives the name n0 to an empty folder.
	replace := func(s scenario) {
		s.down(holder)
		s.opt.Ghost = 0
		s.replaceFolder(s.nodes[0])
		s.run(10 * time.Second)
		for i := range 3 {
			if q, _ := s.nodes[i].core.Quorum(s.now); q.Reached != 3 || q.Blocked != "" || q.Notes != nil {
				s.t.Errorf("n%d in the end: %+v", i, q)
			}
			s.holdsAll(i)
		}
	}
	t.Run("both say so", func(t *testing.T) {
		s := noted(t)
		s.down(2) // so that all it knows of the namesake is on its disk
		s.up(2)
		s.run(3 * time.Second)
		for i, other := range map[int]string{holder: "n2", 2: "n0"} {
			q, _ := s.nodes[i].core.Quorum(s.now)
			if !slices.Equal(q.Missing, []string{other}) ||
				!strings.Contains(strings.Join(q.Notes, "\n"), s.nodes[0].origin.String()) {
				t.Errorf("%s does not say why %s is of no use to it: %+v", s.nodes[i].name, other, q)
			}
		}
		replace(s)
	})
	t.Run("the third folder is lost", func(t *testing.T) {
		s := noted(t)
		s.writes(holder, 3)
		s.run(time.Second)
		s.empty(s.nodes[1])
		s.run(10 * time.Second)
		if s.nodes[1].disk.roll.Whole {
			t.Error("a new folder counts on the word of two that are not a majority")
		}
		if err := s.nodes[1].core.AcceptLoss(); err != nil {
			t.Fatal(err)
		}
		s.run(5 * time.Second)
		if !s.nodes[holder].core.Replaced() {
			t.Error("the earlier holder of the name goes on")
		}
		replace(s)
	})
}
