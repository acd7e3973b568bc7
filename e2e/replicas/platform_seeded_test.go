package replicas

import (
	"flag"
	"math/rand/v2"
	"net/http"
	"slices"
	"testing"
	"time"

	"rescind/cmd/node/e2e/internal/judge"
	"rescind/cmd/node/e2e/internal/site"
)

var (
	faultSeed   = flag.Uint64("platform.seed", 1, "the seed that chooses the faults of TestPlatformMixedFaults")
	faultRounds = flag.Int("platform.rounds", 2, "the number of rounds of TestPlatformMixedFaults, at most 100")
)

// mixedFaults is a seeded run. Each round has one fault of the network, during which pods come and go and users log
// out. At most one pod crashes in a round, so every confirmed logout keeps a holder.
type mixedFaults struct {
	*site.Site
	random *rand.Rand

	serving     []*site.Node   // the pods that served when the round began, and still do, in random order
	confirmed   []*judge.Token // the tokens of this round's confirmed logouts
	unconfirmed int
}

// No confirmed logout is lost, and no good token gets 401.
func TestPlatformMixedFaults(t *testing.T) {
	inParallel(t, eachTransport, func(t *testing.T, choice transports) {
		stream := uint64(slices.Index([]transports{gossipAlone, natsAlone, both}, choice))
		m := &mixedFaults{Site: newPlatform(t, choice), random: rand.New(rand.NewPCG(*faultSeed, stream))}
		m.ColdStart(3)
		for round := range *faultRounds {
			m.Note("round %d of seed %d, with %d pods", round, *faultSeed, len(m.Running()))
			m.round()
		}
		m.Roll()
		m.Steady = true
		m.CheckAll(m.Running()...)
		m.Note("%d confirmed logouts hold after %d pods; %d were unconfirmed", len(m.Ended()), len(m.Nodes()),
			m.unconfirmed)
	})
}

func (m *mixedFaults) round() {
	m.serving = m.Running()
	m.confirmed = nil
	m.random.Shuffle(len(m.serving), func(i, j int) { m.serving[i], m.serving[j] = m.serving[j], m.serving[i] })
	m.DNS.SetFaults(site.DNSFaults{Lag: time.Duration(m.random.IntN(8)) * time.Second})
	added := m.AddNode()
	undo := m.breakNetwork(added)
	added.Start()
	m.Observe(m.pause(), m.logOutAtEachPod)
	removed := m.removePod()
	m.Observe(m.pause(), m.logOutAtEachPod)
	undo()
	m.Repair()
	m.DNS.SetFaults(site.DNSFaults{})
	m.AwaitServing(m.Running()...)
	for _, token := range m.confirmed {
		m.AwaitEnded(token, m.Running()...)
	}
	if removed != nil {
		m.DNS.Unlist(removed.IP)
	}
	m.ProveOneList(m.Running()...)
	if len(m.Running()) > 5 {
		for _, r := range m.Running()[:3] {
			r.Terminate()
		}
	}
}

// pause returns half of a fault's duration. In a long run, some faults outlast cluster.forget-after.
func (m *mixedFaults) pause() time.Duration {
	if site.IsLong() && m.random.IntN(4) == 0 {
		return 20 * time.Second
	}
	return time.Duration(500+m.random.IntN(4000)) * time.Millisecond
}

// breakNetwork causes a fault. It returns what undoes the fault, besides repairing the filters and DNS.
func (m *mixedFaults) breakNetwork(added *site.Node) (undo func()) {
	one := m.serving[0]
	verdict := []string{site.Drop, site.Reject}[m.random.IntN(2)]
	switch m.random.IntN(8 + len(m.NATS)) {
	case 0:
		m.Separate(verdict, added)
	case 1:
		m.Separate(verdict, added, one)
	case 2:
		last := m.serving[len(m.serving)-1]
		m.Separate(site.Drop, last)
		added.Filter(site.From(last) + "drop")
	case 3:
		m.Note("a fifth of all packets is lost")
		for _, r := range m.Running() {
			r.Filter("numgen random mod 5 0 drop")
		}
	case 4:
		m.Note("%s receives no UDP", one.IP)
		one.Filter("udp dport " + site.GossipPort + " drop")
	case 5:
		m.Note("%s gets NXDOMAIN", added.IP)
		m.DNS.SetFaults(failDNS(added.IP, site.NXDomain))
	case 6:
		m.Note("DNS fails")
		m.DNS.SetFaults(failDNS(site.AllClients, site.ServFail))
	case 7:
		m.Note("%s freezes", one.IP)
		m.serving = m.serving[1:]
		one.Freeze()
		return one.Thaw
	case 8:
		m.Note("NATS crashes")
		m.NATS[0].Kill()
		return m.NATS[0].Start
	}
	return func() {}
}

// removePod ends a program right after a logout there. It returns the pod, or nil if the pod restarts its program.
func (m *mixedFaults) removePod() *site.Node {
	r := m.serving[len(m.serving)-1]
	m.serving = m.serving[:len(m.serving)-1]
	m.logOutAt(r)
	switch m.random.IntN(3) {
	case 0:
		r.Terminate()
	case 1:
		r.Vanish()
	case 2:
		m.Note("%s crashes and restarts", r.IP)
		r.Kill()
		r.Start()
		return nil
	}
	return r
}

func (m *mixedFaults) logOutAtEachPod() {
	for _, r := range m.Running() {
		if r.IsServing() {
			m.logOutAt(r)
		}
	}
}

func (m *mixedFaults) logOutAt(r *site.Node) {
	token := r.LogIn()
	switch got := r.TryLogOut(token, ""); got.Status {
	case http.StatusOK:
		m.confirmed = append(m.confirmed, token)
	case http.StatusAccepted, http.StatusServiceUnavailable:
		m.unconfirmed++
	default:
		r.Failf("the logout of a good token gets %v", got)
	}
}
