package gossiptest

import (
	"errors"
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"rescind"
	"rescind/gossip"
	"rescind/internal/protocol/survey"
	"rescind/internal/testing/fixtures"
)

var platformSeeds = flag.Int("sim.platforms", fixtures.Sample(1, 6), "the number of seeds for TestSimPlatforms")

const forGood = 24 * time.Hour

// site is a fleet with users. Its methods end the test when an expectation or the oracle fails.
type site struct {
	*fleet
	t *testing.T
}

// newSite returns an empty fleet without packet loss. The options are words such as "gossip nats reject".
func newSite(t *testing.T, options string) site {
	f := newFleet(0)
	f.gossip, f.nats = strings.Contains(options, "gossip"), strings.Contains(options, "nats")
	f.reject, f.loss, f.users = strings.Contains(options, "reject"), 0, &users{}
	return site{f, t}
}

func (s site) within(limit time.Duration, what string, done func() bool) {
	s.t.Helper()
	if err := s.await(limit, done); err != nil {
		s.t.Fatalf("%s, at %v: %v\n%s", what, s.now, err, strings.Join(s.oracle.history, "\n"))
	}
}

func (s site) throughout(d time.Duration, what string, holds func() bool) {
	s.t.Helper()
	end := s.now + d
	s.within(d, what, func() bool {
		if s.now%checkEvery == 0 && !holds() {
			s.oracle.fail("that has stopped being true")
		}
		return s.now >= end
	})
}

func (s site) wait(d time.Duration) { s.t.Helper(); s.throughout(d, "waiting", all(nil, nil)) }

// running starts n replicas one after another, so that the first is the oldest.
func (s site) running(n int) []*replica {
	s.t.Helper()
	for range n {
		s.start()
		s.within(10*time.Second+s.dnsLag, "a replica starts", all(s.replicas, s.confirms))
	}
	s.wait(2 * time.Second)
	return s.replicas
}

func all(replicas []*replica, is func(*replica) bool) func() bool {
	return func() bool { return !slices.ContainsFunc(replicas, not(is)) }
}

func not(is func(*replica) bool) func(*replica) bool { return func(r *replica) bool { return !is(r) } }

func isReady(r *replica) bool       { return r.readyAt != 0 }
func isProvisional(r *replica) bool { return r.core.InMemory().Decisions().Provisional }
func isInMinority(r *replica) bool  { return r.core.InMemory().Decisions().Minority }

func (f *fleet) serves(r *replica) bool { return f.verdict(r, f.wall(r)) == rescind.Valid }

// confirms reports whether r would confirm a logout that all connected replicas hold.
func (f *fleet) confirms(r *replica) bool {
	var holders []gossip.Origin
	for _, q := range f.replicas {
		if q != r && f.connected(r, q) {
			holders = append(holders, q.origin)
		}
	}
	return isReady(r) && r.core.InMemory().Decisions().Confirms(r.ack(), holders)
}

func strangers(n int, response survey.Response) map[string]survey.Response {
	addresses := map[string]survey.Response{}
	for i := range n {
		addresses[fmt.Sprint("stranger", i)] = response
	}
	return addresses
}

func TestReplicasStartAList(t *testing.T) {
	t.Parallel()
	const never = 90
	for name, tc := range map[string]struct {
		replicas        int
		platform        platform
		natsDown, first bool // first means that store.empty-until is in effect.

		seconds                time.Duration
		provisional, isUndated bool
	}{
		"healthy":                {replicas: 3, seconds: 3},
		"one dead machine":       {replicas: 2, platform: platform{strangers: strangers(1, survey.TimedOut)}, seconds: 15},
		"most machines are dead": {replicas: 2, platform: platform{strangers: strangers(3, survey.TimedOut)}, seconds: never},
		"most addresses reset":   {replicas: 1, platform: platform{strangers: strangers(2, survey.Reset)}, seconds: never},
		"another key": {replicas: 3, seconds: never,
			platform: platform{hasOtherKey: true, strangers: strangers(2, survey.Reset)}},
		"another cluster": {replicas: 1, seconds: 3, platform: platform{strangers: strangers(3, survey.OtherCluster)}},
		"NATS is down":    {replicas: 3, natsDown: true, first: true, seconds: 15},
		"a misspelled seed": {replicas: 3, seconds: 45, provisional: true,
			platform: platform{listsNobody: true}},
		"a Service without the port": {replicas: 3, seconds: 60, provisional: true,
			platform: platform{listsNobody: true, strangers: strangers(1, survey.Refused)}},
		"half of the machines are dead": {replicas: 1, seconds: 60, provisional: true,
			platform: platform{strangers: strangers(1, survey.TimedOut)}},
		"most fixed seeds refuse": {replicas: 1, seconds: never,
			platform: platform{fixedSeeds: true, strangers: strangers(2, survey.Refused)}},
		"one fixed seed refuses": {replicas: 2, seconds: 15,
			platform: platform{fixedSeeds: true, strangers: strangers(1, survey.Refused)}},
		"a dead fixed seed": {replicas: 2, first: true, seconds: 15,
			platform: platform{fixedSeeds: true, strangers: strangers(1, survey.TimedOut)}},
		"old pods in a mesh": {replicas: 1, first: true, seconds: 3, isUndated: true, provisional: true,
			platform: platform{strangers: strangers(3, survey.Reset)}},
		"a broken sidecar beside running replicas": {replicas: 1, first: true, seconds: never,
			platform: platform{strangers: strangers(3, survey.TimedOut)}},
		"old pods without Rescind": {replicas: 1, first: true, seconds: 3, isUndated: true, provisional: true,
			platform: platform{strangers: strangers(3, survey.Refused)}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t, "gossip")
			s.platform, s.nats, s.natsUpAt = tc.platform, tc.natsDown, forGood
			if tc.first {
				s.emptyUntil = dawn.Add(time.Hour)
			}
			s.scaleTo(tc.replicas, nil)
			s.throughout((tc.seconds-1)*time.Second, "the replicas wait", all(s.replicas, not(isReady)))
			if tc.seconds == never {
				evidence := s.replicas[0].core.InMemory().Decisions().Evidence()
				if !strings.Contains(evidence, "stranger1") {
					t.Errorf("the evidence %q omits a silent address", evidence)
				}
				return
			}
			s.within(5*time.Second, "the replicas start", all(s.replicas, isReady))
			s.wait(2 * time.Second)
			hasState := func(isUndated bool) func(*replica) bool {
				return func(r *replica) bool {
					return s.serves(r) && isProvisional(r) == tc.provisional && s.confirms(r) != tc.provisional &&
						(r.core.InMemory().ListStart() == gossip.Always) == isUndated
				}
			}
			s.throughout(50*time.Second, "the list's state", all(s.replicas, hasState(tc.isUndated)))

			// A list that has started despite an obstacle applies store.empty-until once it expects no older list.
			s.wait(15 * time.Second)
			s.throughout(5*time.Second, "the list's later state", all(s.replicas, hasState(tc.first)))
			if got := s.verdict(s.replicas[0], dawn); got != rescind.Predated && !tc.first {
				t.Errorf("after a minute, an older token gets the verdict %v", got)
			}
		})
	}
}

func TestReplicasOutwaitACachedAnswer(t *testing.T) {
	t.Parallel()
	const cached = 30 * time.Second
	for name, answer := range map[string]platform{
		"no such name":            {},
		"no such fixed seed":      {fixedSeeds: true},
		"pods without Rescind":    {strangers: strangers(2, survey.Refused)},
		"pods of another cluster": {strangers: strangers(2, survey.OtherCluster)},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t, "gossip")
			s.platform = answer
			s.listsUnready = true
			s.dnsLag = cached
			s.scaleTo(3, nil)
			s.throughout(cached, "the replicas wait", all(s.replicas, not(isReady)))

			s.strangers = nil
			s.within(7*time.Second, "the replicas start", all(s.replicas, s.confirms))
			s.within(time.Second, "they share a list", s.hasOneList)
		})
	}
}

func TestReplicasStartAlthoughDNSListsOnlyReadyOnes(t *testing.T) {
	t.Parallel()
	for seed, wait := range map[string]time.Duration{
		"dns+api:7946":            45 * time.Second,
		"dns+tasks.shop.svc:7946": 45 * time.Second,
		"dns+tasks.api:7946":      3 * time.Second,
	} {
		t.Run(seed, func(t *testing.T) {
			s := newSite(t, "gossip")
			s.listsUnready = false
			s.join = seed
			s.scaleTo(3, nil)
			s.throughout(wait-time.Second, "the replicas wait", all(s.replicas, not(isReady)))
			s.within(8*time.Second, "the replicas start", all(s.replicas, s.confirms))
		})
	}
}

func TestANewPodIsIsolated(t *testing.T) {
	t.Parallel()
	for _, late := range []time.Duration{10 * time.Second, 40 * time.Second} {
		for _, response := range []survey.Response{survey.TimedOut, survey.Reset, survey.Refused, survey.Answered} {
			s := newSite(t, "gossip")
			old := s.running(3)
			r := s.start()
			if s.isolatedGets = response; response == survey.Answered {
				s.dnsLag, r.missingUntil = late, s.now+late // Nobody finds the pod, and the pod gets NXDOMAIN.
			} else {
				r.admittedAt = s.now + late
			}
			s.throughout(late-time.Second, "only the old replicas confirm", func() bool {
				return !s.confirms(r) && all(old, s.confirms)()
			})
			s.within(8*time.Second, "the pod joins", s.hasOneList)
		}
	}
}

func TestTheOnlyReplicaIsReplacedWhileDNSLags(t *testing.T) {
	t.Parallel()
	s := newSite(t, "gossip")
	s.dnsLag = 30 * time.Second
	replicas := s.running(2)
	replicas[0].afterStop = survey.TimedOut
	s.stopGracefully(replicas[0])
	s.wait(2 * time.Second)
	s.throughout(time.Minute, "logouts succeed", all(replicas[1:], s.confirms))
}

func TestAMinorityRejects(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		options      string
		size, cutOff int
		platform     platform
	}{
		"gossip":              {"gossip", 5, 2, platform{}},
		"NATS":                {"nats", 5, 2, platform{}},
		"both":                {"gossip nats", 5, 2, platform{}},
		"NATS splits":         {"nats", 5, 2, platform{splitsNATS: true}},
		"a tie":               {"gossip", 4, 2, platform{}},
		"eight DNS addresses": {"gossip", 11, 5, platform{answerLimit: 8}},
		"three DNS addresses": {"gossip", 5, 2, platform{answerLimit: 3}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t, tc.options+" reject")
			s.platform = tc.platform
			replicas := s.running(tc.size)
			majority, minority := replicas[:tc.size-tc.cutOff], replicas[tc.size-tc.cutOff:]
			if s.splitsNATS {
				s.splitNATS(minority...)
			}
			s.wait(10 * time.Second)
			s.cutOff(forGood, minority...)
			s.throughout(11*time.Second, "the majority serves", all(majority, s.serves))
			for i := range 2 { // Replicas that join the minority do not help it, before or after cluster.forget-after.
				r := s.start()
				r.apart, r.natsServer, minority = true, len(s.servers)-1, append(slices.Clip(minority), r)
				s.throughout(35*time.Second, fmt.Sprint("only the majority works, round ", i), func() bool {
					return all(majority, s.serves)() && all(majority, s.confirms)() &&
						all(minority, not(s.serves))() && all(minority, not(s.confirms))()
				})
			}
			s.within(0, "the minority says so", all(minority[:tc.cutOff], isInMinority))
			s.apartUntil = s.now
			s.within(20*time.Second, "all replicas serve again", all(s.replicas, s.serves))
		})
	}
}

// The younger replica considers the older one gone, so the older one must not win the tie.
func TestAReplicaWithoutNATSWinsNoTie(t *testing.T) {
	t.Parallel()
	s := newSite(t, "nats reject")
	older := s.running(2)[:1]
	s.cutOff(forGood, older...)
	s.wait(11 * time.Second)
	s.throughout(time.Minute, "the older replica rejects", all(older, not(s.serves)))
}

func TestOneDeadMachineCausesNo503(t *testing.T) {
	t.Parallel()
	for _, size := range []int{3, 4} {
		s := newSite(t, "gossip reject")
		s.vanish(s.running(size)[0], forGood)
		others := s.replicas
		s.start()
		s.throughout(45*time.Second, "the others go on", func() bool {
			return all(others, s.serves)() && all(others, s.confirms)()
		})
		s.within(0, "the dead machine is forgotten", func() bool { return len(others[0].core.Members(s.now)) == size-1 })
	}
}

func TestScalingUpWithBadPodsCausesNo503(t *testing.T) {
	t.Parallel()
	s := newSite(t, "gossip reject")
	old := s.running(2)
	for _, response := range []survey.Response{survey.TimedOut, survey.Refused} {
		s.strangers = strangers(6, response)
		s.throughout(20*time.Second, "the new pods are slow", all(old, s.confirms))
	}
	s.strangers = nil
	for _, copies := range []bool{true, false} {
		if !copies {
			s.pagesAt = forGood
		}
		s.scaleTo(8, nil)
		s.throughout(2*time.Second, "the new pods start", all(old, s.serves))
		for _, r := range s.replicas[2:] {
			if r.listedUntil = forGood; copies {
				s.kill(r)
			} else {
				s.vanish(r, forGood)
			}
		}
		s.throughout(40*time.Second, "the new pods have crashed", all(old, s.serves))
	}
}

func TestWaysOutOfAMinority(t *testing.T) {
	t.Parallel()
	for name, cure := range map[string]func(s site, dead *replica){
		"DNS drops the dead": func(_ site, dead *replica) { dead.listedUntil = 0 },
		"members forget": func(s site, dead *replica) {
			if err := s.replicas[0].core.Remove(s.now, dead.name); err != nil {
				t.Error(err)
			}
		},
	} {
		s := newSite(t, "gossip")
		dead := s.running(3)[1:]
		for _, r := range dead {
			s.vanish(r, forGood)
		}
		s.throughout(time.Minute, "the survivor serves, and confirms nothing", func() bool {
			return s.serves(s.replicas[0]) && !s.confirms(s.replicas[0])
		})
		s.within(0, "its staleness has grown", func() bool {
			return s.staleness(s.replicas[0]).Round(time.Minute) == time.Minute && isInMinority(s.replicas[0])
		})
		for _, r := range dead {
			cure(s, r)
		}
		s.within(3*time.Second, name, all(s.replicas, s.confirms))
	}
}

func TestTheSurvivorOfTwoConfirmsAfter30Seconds(t *testing.T) {
	t.Parallel()
	for dead := range 2 {
		s := newSite(t, "gossip")
		s.vanish(s.running(2)[dead], forGood)
		s.throughout(29*time.Second, "the survivor waits", all(s.replicas, not(s.confirms)))
		s.within(2*time.Second, "the survivor confirms", all(s.replicas, s.confirms))
	}
}

// The younger replica may only be frozen. It would then accept the token if the older one died.
func TestTheOlderOfTwoConfirmsNothingByWinningTheTie(t *testing.T) {
	t.Parallel()
	s := newSite(t, "gossip reject")
	s.vanish(s.running(2)[1], forGood)
	s.throughout(11*time.Second, "the older replica waits", all(s.replicas, not(s.confirms)))
	s.within(2*time.Second, "the older replica confirms", all(s.replicas, s.confirms))
}

// TestSimPlatforms runs replicas through a random series of faults that stay within the documented limits, and judges
// them by what their users see.
func TestSimPlatforms(t *testing.T) {
	t.Parallel()
	for seed := *firstReplicaSeed; seed < *firstReplicaSeed+*platformSeeds; seed++ {
		f := newFleet(uint64(seed))
		if err := f.runPlatformFaults(); err != nil {
			t.Fatalf("seed %d (gossip %v, NATS %v, reject %v) at %v: %v\n%s", seed, f.gossip, f.nats, f.reject, f.now, err,
				strings.Join(f.oracle.history, "\n"))
		}
	}
}

func TestUsersNoticeInjectedBugs(t *testing.T) {
	t.Parallel()
	for want, bug := range map[error]func(*replica, *gossip.Survey){
		errLogoutPasses: func(_ *replica, s *gossip.Survey) { // A member that times out counts as stopped.
			for address, seen := range s.Sightings {
				seen.Vacated = seen.HadMember
				s.Sightings[address] = seen
			}
		},
		errGoodToken: func(r *replica, s *gossip.Survey) { // Absence counts as proof.
			if len(r.roster) == 0 {
				s.Seeds = nil
			}
		},
		errNoAPI: func(_ *replica, s *gossip.Survey) { // One silent address is a veto.
			if slices.Contains(s.Seeds[0].Addresses, "stranger0") {
				s.Seeds[0].Error = errors.New("an address is silent")
			}
		},
	} {
		caught := false
		for seed := uint64(0); seed < 120 && !caught; seed += 6 { // These seeds use gossip alone.
			f := newFleet(seed)
			f.bug = bug
			caught = errors.Is(f.runPlatformFaults(), want)
		}
		if !caught {
			t.Errorf("no run noticed that %v", want)
		}
	}
}

// runPlatformFaults starts five replicas, and injects one fault at a time. The replicas must recover from each.
func (f *fleet) runPlatformFaults() (err error) {
	f.reject, f.users, f.loss = f.rng.IntN(2) == 0, &users{}, min(f.loss, 0.01)
	f.dnsLag = time.Duration(f.rng.IntN(3)) * 5 * time.Second
	f.coldStart()
	for round := 0; round < 6 && err == nil; round++ {
		if round > 0 {
			err = f.pass(f.injectPlatformFault())
		}
		if err == nil {
			err = f.await(spreadTime+f.dnsLag, func() bool { return f.hasOneList() && all(f.replicas, f.serves)() })
		}
		if f.strangers, f.natsUpAt = nil, 0; err == nil {
			err = f.pass(f.dnsLag + 6*time.Second)
		}
	}
	return err
}

// coldStart replaces all replicas at once, perhaps while a machine or one of two transports is down.
func (f *fleet) coldStart() {
	f.scaleTo(0, f.kill)
	f.oracle.totalRestart()
	*f.users = users{readyBy: f.now + f.dnsLag + 10*time.Second}
	switch fault := f.rng.IntN(3); {
	case fault == 0 && f.gossip && f.listsUnready:
		f.strangers, f.users.readyBy = strangers(1, survey.Response(f.rng.IntN(3))), f.now+20*time.Second
	case fault == 1 && f.gossip && f.nats:
		f.natsUpAt, f.users.readyBy = forGood, f.now+20*time.Second
	}
	if f.loss > 0 { // A lost message delays the verification of a copied list by five seconds. This allows for two.
		f.users.readyBy += 10 * time.Second
	}
	f.scaleTo(5, nil)
}

// injectPlatformFault injects a random fault, and returns for how long it lasts.
func (f *fleet) injectPlatformFault() time.Duration {
	length, victim := f.upTo(45*time.Second), f.anyReplica()
	f.isolatedGets = survey.Response(f.rng.IntN(3))
	switch f.rng.IntN(7) {
	case 0:
		f.coldStart()
		return 0
	case 1:
		victim.afterStop = f.isolatedGets
		f.stopGracefully(victim)
		f.start().admittedAt = f.now + length
	case 2:
		f.kill(victim)
		f.start().missingUntil = f.now + length
	case 3:
		f.vanish(victim, length)
		f.start()
	case 4:
		f.dnsUpAt = f.now + length
	default:
		apart := []*replica{victim, f.anyReplica()}
		if f.splitsNATS = f.rng.IntN(2) == 0; f.splitsNATS {
			f.splitNATS(apart...)
		}
		_ = f.pass(time.Second) // The replicas announce their servers. The oracle keeps any error.
		f.cutOff(length, apart...)
	}
	return length
}

// Another member can report a joining replica as a member before that replica's first echo arrives.
func TestJoiningReplicasCauseNo503(t *testing.T) {
	t.Parallel()
	for _, size := range []int{1, 3} {
		s := newSite(t, "nats reject")
		old := s.running(size)
		s.loss = 0.2
		s.scaleTo(10, nil)
		s.throughout(5*time.Second, "the running replicas serve", all(old, s.serves))
	}
}
