package gossiptest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"rescind/gossip"
	"rescind/internal/protocol/survey"
	"rescind/internal/testing/fixtures"
)

// script is a day whose faults a test chooses. The fault record judges every answer.
type script struct {
	*day
	t *testing.T
}

// newScript starts n replicas one after another, so that the first is the oldest. They have fixed seeds.
func newScript(t *testing.T, n int) (s script, replicas []*replica) {
	t.Parallel()
	s = script{newDay(0, n), t}
	for range n {
		s.start().startedAt = -forGood
		s.must(s.until(10*time.Second, s.hasOneList))
		s.seedList = append(s.seedList, s.replicas[len(s.replicas)-1].address)
	}
	s.fixedSeeds = true
	s.must(s.recover())
	return s, slices.Clone(s.replicas)
}

func (s script) must(err error) {
	s.t.Helper()
	if err != nil {
		s.noteDecisions()
		s.t.Fatalf("at %v: %v\n%s", s.now, err, strings.Join(s.oracle.history, "\n"))
	}
}

// pause lets time pass. The replicas that no loss has hit must serve, whatever the rule of availability excuses.
func (s script) pause(d time.Duration) {
	s.t.Helper()
	s.record.voidAt = 0
	s.must(s.wait(d))
}

func (s script) loseMachine(r *replica) {
	s.record.lose(s.fleet, []*replica{r}, forGood)
	s.vanish(r, forGood)
}

func (s script) wallIn(w wall, r ...*replica) {
	s.record.lose(s.fleet, r, time.Minute)
	s.raise(w, time.Minute, r...)
}

var rejecting = wall{stopsIn: true, stopsOut: true, response: survey.Refused}

func TestAWallStopsOnlyTheReplicaBehindIt(t *testing.T) {
	for name, w := range map[string]wall{"rejects": rejecting, "deaf": {stopsIn: true}, "mute": {stopsOut: true}} {
		t.Run(name, func(t *testing.T) {
			s, r := newScript(t, 3)
			s.wallIn(w, r[0])
			s.pause(11 * time.Second)
			if s.serves(r[0]) {
				t.Error("the replica behind the wall serves")
			}
			s.replace(s.stop, r[1])
			s.pause(30 * time.Second)
			s.must(s.recover())
		})
	}
}

func TestACleanStopAfterALossCostsNothing(t *testing.T) {
	for _, gap := range []time.Duration{0, 500 * time.Millisecond, 2 * time.Second, 6 * time.Second, 15 * time.Second} {
		t.Run(fmt.Sprint(gap), func(t *testing.T) {
			s, r := newScript(t, 3)
			s.loseMachine(r[0])
			s.pause(gap + fleetTick)
			s.stop(r[1])
			s.after(3*time.Second, func() { s.succeed(r[1]) })
			s.pause(30 * time.Second)
			if !all(s.replicas, s.confirms)() {
				t.Error("the replicas confirm no logout")
			}
		})
	}
}

func TestAForgottenMemberMakesNoSecondMajority(t *testing.T) {
	step := fixtures.Sample(time.Second, 200*time.Millisecond)
	for early := 100 * time.Millisecond; early < 3*time.Second; early += step {
		t.Run(fmt.Sprint(early), func(t *testing.T) {
			s, r := newScript(t, 3)
			s.record.lose(s.fleet, r[2:], 38*time.Second)
			r[2].freezeUntil = s.now + 38*time.Second
			s.pause(38*time.Second - early)
			s.wallIn(rejecting, r[0])
			s.must(s.wait(30 * time.Second))
			if s.serves(r[1]) || s.serves(r[2]) {
				t.Error("the side without the oldest member serves")
			}
			s.must(s.recover())
		})
	}
}

// The oldest member answers the returning one, and is cut off before it learns that its answer has arrived.
func TestAnEchoAloneAdmitsNoForgottenMember(t *testing.T) {
	s, r := newScript(t, 3)
	s.record.lose(s.fleet, r[2:], 20*time.Second)
	r[2].thawsAt = s.now + 38*time.Second
	s.pause(38*time.Second - fleetTick)
	hasIntroducedItself := false
	s.drops = func(to *replica, m gossip.Message) bool {
		if _, isHeartbeat := m.Body.(*gossip.Heartbeat); !isHeartbeat || to != r[0] || m.From != r[2].origin {
			return false
		}
		defer func() { hasIntroducedItself = true }()
		return hasIntroducedItself
	}
	s.record.backAt[r[2]] = forGood
	s.pause(gossip.HeartbeatEvery + 50*time.Millisecond)
	s.wallIn(rejecting, r[0])
	s.must(s.wait(30 * time.Second))
	if s.serves(r[0]) && s.serves(r[1]) {
		t.Error("both sides serve")
	}
}

// The two remaining members notice the partition at different times, so only one of them forgets the third.
func TestAMemberThatOnlyOneSideHasForgottenHelpsNeither(t *testing.T) {
	for gap := 10 * time.Second; gap < 12*time.Second; gap += 250 * time.Millisecond {
		t.Run(fmt.Sprint(gap), func(t *testing.T) {
			s, r := newScript(t, 3)
			s.record.lose(s.fleet, r[2:], 20*time.Second)
			r[2].thawsAt = s.now + 20*time.Second
			s.pause(gap)
			s.wallIn(wall{stopsIn: true}, r[0])
			s.must(s.wait(40 * time.Second))
		})
	}
}

// The older half wins the tie, and then shrinks. The other half hears the goodbye, and must not take over.
func TestAGoodbyeFromTheMajorityHelpsNoMinority(t *testing.T) {
	s, r := newScript(t, 4)
	s.wallIn(wall{stopsIn: true}, r[0], r[1])
	s.must(s.wait(6 * time.Second))
	s.stop(r[1])
	end := s.now + 3*time.Second
	s.must(s.until(forGood, func() bool { return s.now >= end || s.confirms(r[2]) }))
	if s.confirms(r[2]) {
		t.Error("the younger half confirms logouts")
	}
}

// Two of three seeds run, and each starts a list when the wait for the third is over.
func TestAPartitionDuringAStartLeavesOneList(t *testing.T) {
	t.Parallel()
	step := fixtures.Sample(time.Second, 200*time.Millisecond)
	for at := 14 * time.Second; at < 17*time.Second; at += step {
		s := script{newDay(0, 3), t}
		s.fixedSeeds, s.seedList = true, []string{"r1", "r2", "unused"}
		first, second := s.start(), s.start()
		s.must(s.wait(at))
		s.wallIn(rejecting, first)
		s.must(s.wait(25 * time.Second))
		if s.confirms(first) && s.confirms(second) {
			t.Errorf("after a partition at %v, both sides confirm logouts", at)
		}
	}
}

// The younger replica takes over while DNS omits the older one.
func TestAReplicaThatDNSHasDroppedWinsNoTie(t *testing.T) {
	s, r := newScript(t, 2)
	s.fixedSeeds, s.seedList = false, nil
	s.pause(35 * time.Second)
	s.wallIn(wall{stopsIn: true, stopsOut: true, unlistsAt: s.now}, r[0])
	s.must(s.wait(15 * time.Second))
	s.walls[r[0].address].unlistsAt = 0
	s.must(s.wait(20 * time.Second))
	if s.serves(r[0]) || !s.serves(r[1]) {
		t.Errorf("the older replica serves: %v; the younger one: %v", s.serves(r[0]), s.serves(r[1]))
	}
}

func TestAMemberThatHearsNothingIsForgotten(t *testing.T) {
	s, r := newScript(t, 4)
	s.wallIn(wall{stopsIn: true}, r[0])
	s.pause(nextLossAfter)
	s.loseMachine(r[1])
	s.pause(20 * time.Second)
}

func TestALostSuccessorStillShowsThatItsPredecessorIsGone(t *testing.T) {
	s, r := newScript(t, 3)
	s.crash(r[0])
	s.pause(50 * time.Millisecond)
	successor := s.startAt(r[0].address)
	s.pause(time.Second)
	s.loseMachine(successor)
	s.pause(5 * time.Second)
	if missing := r[1].core.InMemory().Decisions().MissingMembers; slices.Contains(missing, r[0].name) {
		t.Errorf("the missing members are %v", missing)
	}
}

func TestARolloutWithKillsBehindCachedDNSCostsNothing(t *testing.T) {
	s, _ := newScript(t, 3)
	s.fixedSeeds, s.seedList = false, nil
	s.pause(30 * time.Second)
	s.dnsLag = 30 * time.Second
	for _, r := range s.replicas {
		s.crash(r)
		s.start()
		s.pause(6 * time.Second)
	}
	s.pause(40 * time.Second)
	if !all(s.replicas, s.confirms)() {
		t.Error("a successor confirms no logout")
	}
}

func TestLosingTheMajorityKeepsWhatAReplicaKnew(t *testing.T) {
	s, r := newScript(t, 3)
	s.loseMachine(r[0])
	s.pause(9 * time.Second)
	s.loseMachine(r[1])
	s.pause(9 * time.Second)
}

func TestCrashesCostNothingAlthoughTheSeedsListTheDead(t *testing.T) {
	for name, tc := range map[string]struct{ replicas, from, to int }{
		"the older of two": {2, 0, 1}, "two of three": {3, 0, 2}, "the newest three of five": {5, 2, 5},
	} {
		t.Run(name, func(t *testing.T) {
			s, replicas := newScript(t, tc.replicas)
			for _, r := range replicas[tc.from:tc.to] {
				s.crash(r)
			}
			s.pause(30 * time.Second)
			if !all(s.replicas, s.confirms)() {
				t.Error("the survivors confirm no logout")
			}
		})
	}
}

// The new replica knows the majority only from a source that then dies, so it has no address for those members.
func TestRefusalsDoNotShowThatInheritedMembersAreGone(t *testing.T) {
	s, r := newScript(t, 3)
	s.seedList = append(s.seedList, "new")
	s.wallIn(rejecting, r[0])
	s.walls["new"] = s.walls[r[0].address]
	s.pause(15 * time.Second)
	added := s.startAt("new")
	s.pause(3 * time.Second)
	clear(added.roster)
	s.kill(r[0])
	s.pause(30 * time.Second)
	if s.serves(added) {
		t.Error("the new replica serves")
	}
}

// The successor takes the lost replica's place in DNS, so the answer keeps its size, like one that is truncated.
func TestHalfAreLostAndReplacedWithinASecond(t *testing.T) {
	for _, size := range []int{2, 4} {
		for _, gap := range []time.Duration{fleetTick, 500 * time.Millisecond, time.Second} {
			t.Run(fmt.Sprint(size, " ", gap), func(t *testing.T) {
				s, replicas := newScript(t, size)
				s.fixedSeeds, s.seedList = false, nil
				s.pause(3 * time.Second)
				for _, r := range replicas[:size/2] {
					s.vanish(r, 0)
					s.after(gap, func() { s.start() })
				}
				s.pause(15 * time.Second)
				if !all(s.replicas, s.confirms)() {
					t.Error("a replica confirms no logout")
				}
			})
		}
	}
}

func TestAStalledStartListensAgain(t *testing.T) {
	s, _ := newNATSScript(t, oneServer, 0, 0)
	added := s.start()
	added.readsAt = forGood
	s.pause(2 * fleetTick) // Its first survey has begun.
	s.freeze(added, 12*time.Second, 300*time.Millisecond)
	s.must(s.until(20*time.Second, func() bool { return added.announcedAt != 0 }))
	if !added.hasCopied {
		t.Error("the replica has started a second list")
	}
}

func TestANewReplicaWithAWrongClockStartsNoSecondList(t *testing.T) {
	for _, by := range []time.Duration{-2 * time.Minute, 2 * time.Minute} {
		t.Run(fmt.Sprint(by), func(t *testing.T) {
			s, _ := newNATSScript(t, oneServer, 0, 0)
			added := s.start()
			s.skewClock(added, by, 20*time.Second)
			s.pause(15 * time.Second)
			if _, isOff := added.core.ClockOff(s.now); !isOff || added.announcedAt != 0 {
				t.Errorf("the replica knows that its clock is wrong: %v; it holds a list since %v", isOff, added.announcedAt)
			}
			s.must(s.recover())
		})
	}
}

// The new replica loses its source before it holds the list, and so forgets the member that the source misses.
func TestACopyFromAMinorityHasNoBound(t *testing.T) {
	s, r := newScript(t, 2)
	s.seedList = append(s.seedList, "new")
	s.wallIn(rejecting, r[0])
	s.logOut(r[0], s.wall(r[0]))
	s.must(s.wait(15 * time.Second))
	s.pagesAt = s.now + 10*time.Second
	added := s.startAt("new")
	s.must(s.wait(2 * time.Second))
	s.raise(wall{stopsOut: true}, 15*time.Second, r[1])
	s.must(s.wait(35 * time.Second))
	if added.announcedAt == 0 || added.asOf != 0 {
		t.Errorf("the new replica holds a list since %v, and has the bound %v", added.announcedAt, added.asOf)
	}
}
