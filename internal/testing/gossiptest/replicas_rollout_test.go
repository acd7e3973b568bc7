package gossiptest

import (
	"slices"
	"testing"
	"time"

	"rescind/internal/protocol/survey"
	"rescind/internal/testing/fixtures"
)

// split starts five replicas, and cuts off the two oldest. Each side has its own NATS server.
func (s site) split() (minority, majority []*replica) {
	s.t.Helper()
	replicas := slices.Clone(s.running(5))
	s.splitNATS(replicas[:2]...)
	s.wait(time.Second)
	s.cutOff(forGood, replicas[:2]...)
	s.wait(11 * time.Second)
	return replicas[:2], replicas[2:]
}

// remove stops r as a platform does. Its address then drops packets.
func (s site) remove(r *replica) {
	s.t.Helper()
	r.afterStop = survey.TimedOut
	s.stopGracefully(r)
	s.wait(3 * time.Second)
}

// roll replaces each of the replicas by a new one on the same side of a partition.
func (s site) roll(replicas []*replica) {
	s.t.Helper()
	for i, old := range replicas {
		r := s.start()
		r.apart, r.natsServer, replicas[i] = old.apart, old.natsServer, r
		s.within(20*time.Second, "a new replica starts", func() bool { return isReady(r) })
		s.remove(old)
	}
}

func TestReplicasChangeDuringAPartition(t *testing.T) {
	t.Parallel()
	setups := fixtures.Sample([]string{"gossip reject"}, []string{"gossip reject", "nats reject", "gossip"})
	for name, change := range map[string]func(s site, minority, majority []*replica){
		"the minority is replaced": func(s site, minority, _ []*replica) { s.roll(minority) },
		"the majority is replaced": func(s site, _, majority []*replica) { s.roll(majority) },
		"both are replaced":        func(s site, minority, majority []*replica) { s.roll(minority); s.roll(majority) },
		"the majority shrinks": func(s site, _, majority []*replica) {
			s.wait(25 * time.Second)
			s.remove(majority[1])
			s.remove(majority[2])
		},
	} {
		for _, options := range setups {
			if name == "the majority shrinks" && options == "gossip" {
				continue // Without reject, a minority believes DNS unless it sees a successor.
			}
			t.Run(name+"/"+options, func(t *testing.T) {
				s := newSite(t, options)
				minority, majority := s.split()
				change(s, minority, majority)
				s.wait(5 * time.Second)
				s.throughout(35*time.Second, "each side stays what it was", func() bool {
					return all(minority, isInMinority)() && s.serves(majority[0]) && s.confirms(majority[0])
				})
				s.apartUntil = s.now
				s.within(10*time.Second, "all replicas work again", all(s.replicas, s.works))
			})
		}
	}
}

func (s site) works(r *replica) bool {
	return s.serves(r) && s.confirms(r) && r.core.InMemory().Decisions().Majority
}

func TestAReturningMinorityCausesNo503(t *testing.T) {
	t.Parallel()
	s := newSite(t, "gossip reject")
	_, majority := s.split()
	s.apartUntil = s.now + 25*time.Second
	s.throughout(30*time.Second, "the majority serves", all(majority, s.serves))
}

func TestARolloutBesideADeadMachineKeepsTheMajority(t *testing.T) {
	t.Parallel()
	s := newSite(t, "gossip reject")
	s.vanish(s.running(3)[0], forGood)
	s.wait(3 * time.Second)
	s.roll(slices.Clone(s.replicas))
	s.throughout(35*time.Second, "the new replicas work", all(s.replicas, s.works))
}

func TestAnAddressThatWasAlwaysSilentKeepsNobodyInAMinority(t *testing.T) {
	t.Parallel()
	s := newSite(t, "gossip reject")
	replicas := s.running(2)
	s.strangers = strangers(1, survey.TimedOut)
	s.wait(35 * time.Second)
	s.vanish(replicas[0], 15*time.Second)
	s.wait(20 * time.Second)
	s.within(0, "the survivor works", all(s.replicas, s.works))
}

func TestAFixedHostNameThatDoesNotExistIsTriedAgain(t *testing.T) {
	t.Parallel()
	s := newSite(t, "gossip nats")
	s.fixedSeeds, s.listsNobody = true, true
	r := s.running(2)[0]
	s.throughout(10*time.Second, "the replica keeps looking", func() bool {
		return r.core.InMemory().Decisions().WantsSurvey
	})
}
