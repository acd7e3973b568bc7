//go:build unix

package replicas

import (
	"fmt"
	"net"
	"net/http"
	"slices"
	"testing"
	"time"
)

// addSecondNetwork attaches the pods to a network that the other pods lack, as "docker service update --network-add"
// does. DNS then shows the pods only each other, on that network.
func (p *platform) addSecondNetwork(pods []*pod) {
	var addresses []net.IP
	for _, r := range pods {
		ip := fmt.Sprint("10.78.0.", r.host+1)
		r.configure("addr add " + ip + "/24 dev eth0")
		addresses = append(addresses, net.ParseIP(ip))
	}
	views := map[string][]net.IP{}
	for _, r := range pods {
		views[r.ip] = addresses
	}
	p.zone.setFaults(zoneFaults{views: views})
}

// expectStall starts the pods. None may serve for the duration d, and each must log a line with all parts.
func (p *platform) expectStall(d time.Duration, pods []*pod, parts ...string) {
	p.t.Helper()
	for _, r := range pods {
		r.start()
	}
	staysUnready := func() {
		if slices.ContainsFunc(pods, (*pod).isServing) {
			p.t.Fatal("a new pod serves without the list")
		}
	}
	p.observe(d, staysUnready)
	p.await(fmt.Sprint("the new pods log ", parts), func() bool {
		staysUnready()
		return !slices.ContainsFunc(pods, func(r *pod) bool { return r.logged(parts...) == nil })
	})
}

// New pods that an old one cannot send to start no second list, although they outnumber it.
func TestPlatformOneWayRolloutStalls(t *testing.T) {
	inParallel(t, map[string]func(p *platform, old *pod, added []*pod){
		"second network": func(p *platform, _ *pod, added []*pod) { p.addSecondNetwork(added) },
		"one-way firewall": func(p *platform, old *pod, added []*pod) {
			onlyLong(p.t)
			for _, r := range added {
				r.filter(from(old)+"udp dport "+gossipPort+" drop", from(old)+"tcp dport "+gossipPort+" drop")
			}
		},
	}, func(t *testing.T, fault func(*platform, *pod, []*pod)) {
		p := newPlatform(t, gossipAlone)
		old, added := p.coldStart(1)[0], p.addPods(2)
		fault(p, old, added)
		p.expectStall(20*time.Second, added, "not ready", old.ip, "RESCIND_GOSSIP_ADVERTISE")

		// The platform goes on with the rollout, which makes it a total restart.
		old.terminate()
		p.good = nil
		p.awaitServing(added...)
		p.proveOneList(added...)
	})
}

// The new pods have started a list before the old ones find them. The old ones then stop confirming logouts.
func TestPlatformSecondNetworkIsFoundLate(t *testing.T) {
	t.Parallel()
	p := newPlatform(t, gossipAlone)
	old := p.coldStart(3)
	before, added := p.good[0], p.addPods(2)
	p.good = nil
	p.addSecondNetwork(added)
	for _, r := range added {
		p.zone.unlist(r.ip)
	}
	p.run(added...)
	for _, r := range added {
		p.zone.list(r.ip)
	}
	old[2].terminate() // The others now look at DNS without delay.
	for _, r := range old[:2] {
		p.await("a logout is unconfirmed", func() bool {
			return r.post("/logout", r.logIn()).status == http.StatusAccepted
		})
	}
	p.awaitStatus(before, http.StatusServiceUnavailable, added...)
	p.observe(10*time.Second, func() {
		old[0].expect("a logout that the new pods miss", old[0].post("/logout", old[0].logIn()), http.StatusAccepted)
	})
	p.awaitStatus(added[0].logOut(), http.StatusUnauthorized, p.pods...)
}
