package gossiptest

import (
	"slices"
	"strings"
	"testing"
	"time"

	"rescind/gossip"
)

// namesake starts a second process named n0 with a new data directory, and returns its index.
func (s scenario) namesake() int {
	n := &node{index: len(s.nodes), name: "n0", ghost: true}
	s.nodes = append(s.nodes, n)
	s.empty(n)
	s.up(n.index)
	s.run(3 * time.Second)
	return n.index
}

func (s scenario) quorum(i int) gossip.Quorum {
	q, _ := s.nodes[i].core.Named().Quorum(s.now)
	return q
}

// No witness gives the name of a live member to a second process, and all members report the conflict.
func TestNameOfALiveMember(t *testing.T) {
	t.Parallel()
	for name, happen := range map[string]func(s scenario){
		"the witnesses start again, and hear the namesake first": func(s scenario) {
			s.namesake()
			for i := 1; i < s.opt.Nodes; i++ {
				s.down(i)
				s.up(i)
				for from := range s.nodes {
					s.cut[[2]int{from, i}] = s.now + 1500*time.Millisecond // Joining takes a while.
				}
				s.lag = map[[2]int]time.Duration{{0, i}: 800 * time.Millisecond}
				s.run(5 * time.Second)
			}
		},
		"a witness has missed that the member was replaced": func(s scenario) {
			s.down(4)
			s.empty(s.nodes[0])
			s.run(5 * time.Second)
			s.namesake()
			s.up(4)
		},
		"the member's data directory goes back": func(s scenario) {
			old := s.nodes[0].disk.clone()
			s.writes(0, 3)
			s.namesake()
			s.down(0)
			s.nodes[0].disk = old
			s.up(0)
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := founded(t, 5)
			happen(s)
			s.run(5 * time.Second)
			for range 100 {
				s.run(tick)
				for i := 1; i < 5; i++ {
					if s.nodes[i].disk.memberConfig.Known["n0"].Origin == s.nodes[5].origin {
						t.Fatalf("n%d has given the name away", i)
					}
					if q := s.quorum(i); !strings.Contains(strings.Join(q.Notes, "\n"), "stop one of them") {
						t.Fatalf("n%d does not tell of the namesake: %+v", i, q)
					}
				}
			}
			s.down(5)
			s.run(5 * time.Second)
			s.allWell()
		})
	}
}

func (s scenario) allWell() {
	s.t.Helper()
	for i := range s.opt.Nodes {
		if q := s.quorum(i); q.Reached != q.Size || q.Blocked != "" || q.Notes != nil {
			s.t.Errorf("n%d in the end: %+v", i, q)
		}
		s.holdsAll(i)
	}
}

// A second process with a member's name must not accept a loss. It would then need only one witness, and each side
// of a partition could have a majority.
func TestNamesakeAcceptsNoLoss(t *testing.T) {
	t.Parallel()
	for _, hearsHolder := range []bool{true, false} {
		s := founded(t, 3)
		if !hearsHolder {
			s.sever(3, 0, 1, 2)
		}
		x := s.namesake()
		if err := s.nodes[x].core.Named().AcceptLoss(); (err != nil) != hearsHolder {
			t.Errorf("it hears the holder: %v, and the error is %v", hearsHolder, err)
		}
		clear(s.cut)
		s.run(3 * time.Second)
		if why := s.quorum(x).Blocked; !strings.Contains(why, s.nodes[0].origin.String()) {
			t.Errorf("it does not name the holder: %s", why)
		}
		s.sever(0, 2, x)
		s.sever(1, 2, x)
		s.run(3 * time.Second)
		s.writes(0, 3)
		s.run(2 * time.Second) // Each step checks the staleness bounds.
	}
}

func TestDataDirReplacedBeforeTheBootstrap(t *testing.T) {
	t.Parallel()
	s := scenario{New(1, Options{Nodes: 3, Named: true, Commit: 4 * time.Millisecond}), t}
	s.down(2)
	s.run(time.Second)
	s.down(0)
	x := s.namesake() // Its origin is lower than that of the dead process.
	s.up(2)
	s.run(5 * time.Second)
	for _, i := range []int{1, 2, x} {
		if q := s.quorum(i); !q.IsVoter {
			t.Errorf("%s: %s", s.nodes[i].name, q.Blocked)
		}
	}
}

// One witness has recorded a second process with a member's name, which is then stopped. The witness cannot count
// the original member any more, because the second process may have become a voter and acknowledged records with
// the third member. Both must report this, because the cluster cannot survive the loss of the third member.
func TestNamesakeThatWasNoted(t *testing.T) {
	t.Parallel()
	noted := func(t *testing.T) scenario {
		s := founded(t, 3)
		x := s.namesake()
		s.sever(0, 2, x)
		s.sever(1, 2, x) // Otherwise it would relay heartbeats.
		s.run(3 * time.Second)
		s.down(x)
		clear(s.cut)
		s.run(3 * time.Second)
		return s
	}
	followAdvice := func(s scenario) {
		s.empty(s.nodes[0])
		s.run(10 * time.Second)
		s.allWell()
	}
	t.Run("both say so", func(t *testing.T) {
		s := noted(t)
		s.down(2) // Restart it, so that it knows the second process only from its disk.
		s.up(2)
		s.run(3 * time.Second)
		for i, other := range map[int]string{0: "n2", 2: "n0"} {
			if q := s.quorum(i); !slices.Equal(q.Missing, []string{other}) ||
				!strings.Contains(strings.Join(q.Notes, "\n"), "data directory "+s.nodes[0].origin.String()) {
				t.Errorf("n%d does not say why %s is of no use to it: %+v", i, other, q)
			}
		}
		followAdvice(s)
	})
	t.Run("the third data directory is lost", func(t *testing.T) {
		s := noted(t)
		s.writes(0, 3)
		s.run(time.Second)
		s.empty(s.nodes[1])
		s.run(10 * time.Second)
		if s.nodes[1].disk.memberConfig.Intact {
			t.Error("a new data directory counts on the word of two that are not a majority")
		}
		if err := s.nodes[1].core.Named().AcceptLoss(); err != nil {
			t.Fatal(err)
		}
		s.run(5 * time.Second)
		if !s.nodes[0].core.Named().Replaced() {
			t.Error("the earlier holder of the name goes on")
		}
		followAdvice(s)
	})
}
