//go:build unix

package replicas

import (
	"flag"
	"math/rand/v2"
	"net/http"
	"slices"
	"testing"
	"time"
)

var (
	faultSeed   = flag.Uint64("platform.seed", 1, "the seed that chooses the faults of TestPlatformMixedFaults")
	faultRounds = flag.Int("platform.rounds", 2, "the number of rounds of TestPlatformMixedFaults, at most 100")
)

// mixedFaults is a seeded run. Each round has one fault of the network, during which pods come and go and users log
// out. At most one pod crashes in a round, so every confirmed logout keeps a holder.
type mixedFaults struct {
	*platform
	random *rand.Rand

	serving     []*pod   // the pods that served when the round began, and still do, in random order
	confirmed   []string // the tokens of this round's confirmed logouts
	unconfirmed int
}

// No confirmed logout is lost, and no good token gets 401.
func TestPlatformMixedFaults(t *testing.T) {
	inParallel(t, eachTransport, func(t *testing.T, choice transports) {
		stream := uint64(slices.Index(allTransports, choice))
		m := &mixedFaults{platform: newPlatform(t, choice), random: rand.New(rand.NewPCG(*faultSeed, stream))}
		m.coldStart(3)
		for round := range *faultRounds {
			m.note("round %d of seed %d, with %d pods", round, *faultSeed, len(m.pods))
			m.round()
		}
		m.roll()
		for _, r := range m.pods {
			for _, token := range m.ended {
				r.expect("a logged-out token", r.check(token), http.StatusUnauthorized)
			}
			for _, token := range m.good {
				r.expect("a good token", r.check(token), http.StatusOK)
			}
		}
		m.note("%d confirmed logouts hold after %d pods; %d were unconfirmed", len(m.ended), len(m.all), m.unconfirmed)
	})
}

func (m *mixedFaults) round() {
	m.serving, m.confirmed = slices.Clone(m.pods), nil
	m.random.Shuffle(len(m.serving), func(i, j int) { m.serving[i], m.serving[j] = m.serving[j], m.serving[i] })
	m.zone.setFaults(zoneFaults{lag: time.Duration(m.random.IntN(8)) * time.Second})
	added := m.addPod()
	undo := m.breakNetwork(added)
	added.start()
	m.observe(m.pause(), m.logOutAtEachPod)
	removed := m.removePod()
	m.observe(m.pause(), m.logOutAtEachPod)
	undo()
	m.repair()
	m.zone.setFaults(zoneFaults{})
	m.awaitServing(m.pods...)
	for _, token := range m.confirmed {
		m.awaitStatus(token, http.StatusUnauthorized, m.pods...)
	}
	m.ended = append(m.ended, m.confirmed...)
	if removed != nil {
		m.zone.unlist(removed.ip)
	}
	m.proveOneList(m.pods...)
	if len(m.pods) > 5 {
		for _, r := range m.pods[:3] {
			r.terminate()
		}
	}
}

// pause returns half of a fault's duration. In a long run, some faults outlast cluster.forget-after.
func (m *mixedFaults) pause() time.Duration {
	if isLong() && m.random.IntN(4) == 0 {
		return 20 * time.Second
	}
	return time.Duration(500+m.random.IntN(4000)) * time.Millisecond
}

// breakNetwork causes a fault. It returns what undoes the fault, besides repairing the filters and DNS.
func (m *mixedFaults) breakNetwork(added *pod) (undo func()) {
	one, verdict := m.serving[0], []string{"drop", "reject"}[m.random.IntN(2)]
	switch m.random.IntN(8 + len(m.nats)) {
	case 0:
		m.separate(verdict, added)
	case 1:
		m.separate(verdict, added, one)
	case 2:
		last := m.serving[len(m.serving)-1]
		m.separate("drop", last)
		added.filter(from(last) + "drop")
	case 3:
		m.note("a fifth of all packets is lost")
		for _, r := range m.pods {
			r.filter("numgen random mod 5 0 drop")
		}
	case 4:
		m.note("%s receives no UDP", one.ip)
		one.filter("udp dport " + gossipPort + " drop")
	case 5:
		m.note("%s gets NXDOMAIN", added.ip)
		m.zone.setFaults(zoneFaults{nxdomain: added.ip})
	case 6:
		m.note("DNS fails")
		m.zone.setFaults(zoneFaults{servfail: true})
	case 7:
		m.note("%s freezes", one.ip)
		m.serving = m.serving[1:]
		one.setFrozen(true)
		return func() { one.setFrozen(false) }
	case 8:
		m.note("NATS crashes")
		m.nats[0].Kill()
		return m.nats[0].start
	}
	return func() {}
}

// removePod ends a program right after a logout there. It returns the pod, or nil if the pod restarts its program.
func (m *mixedFaults) removePod() *pod {
	r := m.serving[len(m.serving)-1]
	m.serving = m.serving[:len(m.serving)-1]
	m.logOutAt(r)
	switch m.random.IntN(3) {
	case 0:
		r.terminate()
	case 1:
		r.vanish()
	case 2:
		m.note("%s crashes and restarts", r.ip)
		r.kill()
		r.start()
		return nil
	}
	return r
}

func (m *mixedFaults) logOutAtEachPod() {
	for _, r := range m.pods {
		if r.isServing() {
			m.logOutAt(r)
		}
	}
}

func (m *mixedFaults) logOutAt(r *pod) {
	token := r.logIn()
	switch got := r.post("/logout?timeout=300ms", token); got.status {
	case http.StatusOK:
		m.confirmed = append(m.confirmed, token)
	case http.StatusAccepted, http.StatusServiceUnavailable:
		m.unconfirmed++
	default:
		r.fail("the logout of a good token gets %v", got)
	}
}
