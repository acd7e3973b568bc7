package gossiptest

import (
	"strings"
	"testing"
	"time"

	"rescind/internal/protocol/survey"
)

func (s site) startOnSecondNetwork(n int) (added []*replica) {
	for range n {
		r := s.start()
		r.onSecondNetwork, added = true, append(added, r)
	}
	return added
}

// The new replicas know the old one only through memberlist, and outnumber it.
func TestAnIntroducedReplicaPreventsASecondList(t *testing.T) {
	t.Parallel()
	s := newSite(t, "gossip")
	s.listsUnready = true
	old := s.running(1)[0]
	added := s.startOnSecondNetwork(3)
	s.throughout(90*time.Second, "the new replicas wait", all(added, not(isReady)))
	if evidence := added[0].core.InMemory().Decisions().Evidence(); !strings.Contains(evidence, old.name+" answers") {
		t.Errorf("the evidence %q omits the old replica", evidence)
	}
	s.users = nil // What follows is a total restart.
	s.kill(old)
	s.within(6*time.Second, "the new replicas start a list", all(added, s.confirms))
}

// A settled fleet has no other reason to look at DNS within the three seconds after which a lone replica starts a list.
func TestASettledFleetFindsANewReplicaInTime(t *testing.T) {
	t.Parallel()
	s := newSite(t, "gossip")
	s.listsUnready = true
	s.running(3)
	s.wait(70 * time.Second)
	for _, r := range s.replicas {
		r.joinAt = forGood // The transport rejoins its seeds only every 30 s.
	}
	s.throughout(20*time.Second, "the new replica waits", all(s.startOnSecondNetwork(1), not(isReady)))
}

func TestNATSCarriesARolloutToASecondNetwork(t *testing.T) {
	t.Parallel()
	s := newSite(t, "gossip nats")
	s.listsUnready = true
	old := s.running(2)
	s.startOnSecondNetwork(2)
	s.throughout(5*time.Second, "the old replicas confirm", all(old, s.confirms))
	s.within(5*time.Second, "the new replicas join", s.hasOneList)
}

// The new replicas have a list of their own when the old ones find them, and would miss the old ones' logouts.
func TestADeafHolderPreventsConfirmation(t *testing.T) {
	t.Parallel()
	s := newSite(t, "gossip")
	s.listsUnready, s.users = true, nil
	old := s.running(2)
	for _, r := range old {
		r.dnsUpAt = s.now + 10*time.Second
	}
	added := s.startOnSecondNetwork(2)
	s.within(9*time.Second, "the new replicas start a list", all(added, isReady))
	s.within(15*time.Second, "the old replicas find them", all(old, not(s.confirms)))
	s.throughout(90*time.Second, "the old replicas confirm nothing", all(old, not(s.confirms)))
	for _, r := range added {
		s.kill(r)
	}
	s.within(10*time.Second, "the old replicas confirm again", all(old, s.confirms))
}

// Another cluster's addresses in DNS are no silent replicas, and one that reuses a member's address shows that the
// member is gone.
func TestAnotherClusterSharesTheSeed(t *testing.T) {
	t.Parallel()
	s := newSite(t, "gossip reject")
	s.strangers = strangers(5, survey.OtherCluster)
	replicas := s.running(3)
	for _, r := range replicas[:2] {
		s.vanish(r, forGood)
		r.afterStop = survey.OtherCluster
	}
	s.wait(2 * time.Second)
	s.within(5*time.Second, "the survivor confirms", all(replicas[2:], s.confirms))
}
