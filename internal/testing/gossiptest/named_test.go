package gossiptest

import (
	"flag"
	"strings"
	"testing"
	"time"

	"rescind/gossip"
	"rescind/internal/testing/fixtures"
)

var namedSeeds = flag.Uint64("sim.named", fixtures.Sample[uint64](4, 15), "seeds of days with named members")

var namedFrom = flag.Uint64("sim.namedfrom", 0, "the first of them")

var namedBack = flag.Float64("sim.namedback", 0.3,
	"how many crashes replace a data directory by an older copy that a majority knows to be older")

// namedDay returns the options for a seed, for a cluster of named members.
func namedDay(seed uint64) Options {
	opt := Day(seed)
	opt.Named, opt.Store, opt.HeartbeatEntries, opt.Night, opt.ForgetAfter = true, false, 0, 0, 0
	opt.Rollback = *namedBack
	opt.Part = []float64{0, 0.001, 0.002}[seed/3%3]
	opt.Nodes = 3
	if seed%4 == 3 {
		opt.Nodes = 5
	}
	opt.Day = 8 * time.Second
	opt.Wipe = []float64{0, 0.001, 0.002}[seed%3]
	opt.Ghost = 0.5
	opt.HeartbeatEntries = 1 // Named members must send the full vector anyway.
	if seed%5 == 4 {
		opt.Nodes, opt.Change, opt.Rollback = 4+int(seed/5%2), 0.001*float64(1+seed/10%3), 0
	}
	return opt
}

// onceBroken holds regression seeds. In order, they cover: a replayed snapshot page that hides a gap, a new
// directory that keeps no entries for replaced ones, a copy from before the bootstrap that votes immediately, a new
// directory with another setting that never learns the list, a crash that is mistaken for a rollback, a
// restarted member that gives away the name of a live one, voters that learn of an earlier epoch's records after they
// have acknowledged later ones, and a witness whose first vector lists records that it forgets at a restart.
var onceBroken = []uint64{522, 1664, 1845, 2089, 8750, 512300, 3523, 3782}

// TestSimNamed simulates named members whose data directories are wiped while the old processes keep running.
func TestSimNamed(t *testing.T) {
	runSeeds(t, append(seedsFrom(*namedFrom, int(*namedSeeds)), onceBroken...), namedDay)
}

// A rolled-back member reaches only one peer, which knows of the rollback. The member must not vote before that
// peer has checked it.
func TestDataDirThatWentBack(t *testing.T) {
	t.Parallel()
	s := scenario{New(1, Options{Nodes: 3, Named: true, Commit: 4 * time.Millisecond}), t}
	s.run(3 * time.Second)
	old := s.nodes[2].disk.clone()
	// n1 receives the vector of n2, but cannot fetch the records.
	for _, cut := range [][2]int{{0, 1}, {1, 0}, {1, 2}} {
		s.cut[cut] = never
	}
	before := len(s.acked)
	s.writes(0, 3)
	s.run(2500 * time.Millisecond) // A peer's vector is stored up to a second late.
	if len(s.acked) == before {
		t.Fatal("n0 and n2 acknowledge nothing")
	}
	s.down(0)
	s.down(2)
	s.nodes[2].disk = old
	clear(s.cut)
	s.run(100 * time.Millisecond) // Its first heartbeat is answered before it has received any.
	s.up(2)
	s.run(3 * time.Second) // Each step checks the staleness bounds.
	if s.known(2) {
		t.Error("a data directory that went back counts itself")
	}
	s.up(0)
	s.complete(2)
}

// One of four members is removed and stopped immediately, while another loses its data directory. The remaining two
// intersect every majority of four, but internal/testing/model shows that they could still miss a record. They must
// wait and report for whom, and continue once the stopped member returns or an administrator accepts the loss.
func TestRemovedMemberIsStoppedEarly(t *testing.T) {
	t.Parallel()
	for name, repair := range map[string]func(scenario){
		"it is started again": func(s scenario) { s.apart = 0; s.up(3) },
		"the loss is accepted": func(s scenario) {
			if err := s.nodes[2].core.Named().AcceptLoss(); err != nil {
				s.t.Error(err)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := scenario{New(1, Options{Nodes: 4, Named: true, Commit: 4 * time.Millisecond}), t}
			s.run(3 * time.Second)
			s.writes(0, 3)
			s.run(time.Second)
			s.replaceDataDir(s.nodes[2])
			s.apart = 1
			for i := range s.nodes {
				s.down(i)
			}
			for i := range 3 {
				s.up(i)
			}
			s.run(10 * time.Second)
			before := len(s.acked)
			s.writes(0, 3)
			s.run(3 * time.Second)
			q, _ := s.nodes[0].core.Named().Quorum(s.now)
			if said := strings.Join(q.Notes, "\n"); len(s.acked) > before ||
				!strings.Contains(said, "n3 cannot be reached: restart") {
				t.Errorf("%d revocations are acknowledged, want %d; %s says %q", len(s.acked), before, s.nodes[0].name, said)
			}
			repair(s)
			s.run(10 * time.Second)
			s.complete(2)
			if q, _ := s.nodes[0].core.Named().Quorum(s.now); q.Size != 3 || q.Before != nil || q.Blocked != "" ||
				len(s.acked) == before {
				t.Errorf("after it was repaired: %+v, %d revocations are acknowledged", q, len(s.acked))
			}
		})
	}
}

// On one side of a partition, two of five members are removed in turn. The three members on the other side are
// still a majority of five, so the two on the first side must not become a majority of a list of three.
func TestTwoChanges(t *testing.T) {
	t.Parallel()
	s := scenario{New(1, Options{Nodes: 5, Named: true, Commit: 4 * time.Millisecond}), t}
	s.run(3 * time.Second)
	for i := range 2 {
		for j := 2; j < 5; j++ {
			s.cut[[2]int{i, j}], s.cut[[2]int{j, i}] = never, never
		}
	}
	for s.apart = 1; s.apart <= 2; s.apart++ {
		for i := range 2 {
			s.down(i)
			s.up(i)
		}
		s.run(2 * time.Second)
	}
	s.apart = 2
	s.writes(0, 3)
	s.run(2 * time.Second) // Each step checks the bounds of the three.
	if q, _ := s.nodes[0].core.Named().Quorum(s.now); q.Before == nil {
		t.Errorf("two of five have brought a list into force: %+v", q)
	}
}

// A new member names the members that it waits for, and asks for nobody while all of them vote.
func TestStatusOfABootstrap(t *testing.T) {
	t.Parallel()
	s := scenario{New(1, Options{Nodes: 3, Named: true, Commit: 4 * time.Millisecond}), t}
	s.down(2)
	s.run(3 * time.Second)
	if why := s.quorum(0).Blocked; !strings.Contains(why, "and n2 must be reachable") {
		t.Errorf("without n2: %s", why)
	}

	s.up(2)
	var reasons string
	for s.now < time.Minute && !s.quorum(0).IsVoter {
		s.run(time.Nanosecond)
		reasons += s.quorum(0).Blocked + "\n"
	}
	if !strings.Contains(reasons, "they are bootstrapping") {
		t.Errorf("with all members:\n%s", reasons)
	}
}

// A data directory is rolled back to when it was intact but not yet a voter. A process run during which the member
// is unreachable must not hide the rollback.
func TestCopyFromTheFounding(t *testing.T) {
	t.Parallel()
	s := scenario{New(1, Options{Nodes: 3, Named: true, Commit: 4 * time.Millisecond}), t}
	for !s.nodes[1].disk.memberConfig.Intact {
		s.run(tick)
	}
	old := s.nodes[1].disk.clone()
	s.run(time.Second)
	s.writes(1, 3)
	s.run(3 * time.Second)
	// Leave its own stream as the only evidence of the rollback.
	old.watermarks[origin(0)] = s.nodes[1].disk.watermarks[origin(0)]
	old.watermarks[origin(2)] = s.nodes[1].disk.watermarks[origin(2)]
	s.down(1)
	s.nodes[1].disk = old
	s.lose = func(gossip.Body) bool { return true }
	s.up(1)
	s.run(time.Second)
	s.down(1)
	s.lose = nil
	s.up(1)
	s.complete(1)
}

// A rolled-back member fetches everything that its checker remembers before the checker receives its echo. It still
// lacks records that it had acknowledged to the third member.
func TestCopyCatchesUpWithItsChecker(t *testing.T) {
	t.Parallel()
	s := scenario{New(1, Options{Nodes: 3, Named: true, Commit: 4 * time.Millisecond}), t}
	s.lasting = true
	s.run(3 * time.Second)
	old := s.nodes[2].disk.clone()
	s.writes(1, 3)
	s.run(2500 * time.Millisecond)
	s.cut[[2]int{0, 1}], s.cut[[2]int{2, 1}] = never, never
	s.writes(0, 3)
	s.run(100 * time.Millisecond)
	s.down(0)
	s.down(2)
	s.nodes[2].disk = old
	clear(s.cut)
	s.lose = func(b gossip.Body) bool { h, is := b.(*gossip.Heartbeat); return is && h.Name == "n2" && h.N > 1 }
	s.up(2)
	s.run(time.Second)
	s.lose = nil
	s.run(3 * time.Second) // Each step checks the staleness bounds.
	s.up(0)
	s.complete(2)
}
