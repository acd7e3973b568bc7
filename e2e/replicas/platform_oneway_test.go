package replicas

import (
	"fmt"
	"net"
	"net/http"
	"slices"
	"testing"
	"time"

	"rescind/cmd/node/e2e/internal/site"
)

// addSecondNetwork attaches the pods to a network that the other pods lack, as "docker service update --network-add"
// does. DNS then shows the pods only each other, on that network.
func addSecondNetwork(p *site.Site, pods []*site.Node) {
	var addresses []net.IP
	for _, r := range pods {
		ip := fmt.Sprint("10.78.0.", r.Host+1)
		r.Configure("addr add " + ip + "/24 dev eth0")
		addresses = append(addresses, net.ParseIP(ip))
	}
	views := map[string][]net.IP{}
	for _, r := range pods {
		views[r.IP] = addresses
	}
	p.DNS.SetFaults(site.DNSFaults{Views: views})
}

// addUnlistedPods adds pods that DNS never shows to the running ones. AddNodes lists a pod at once, and a running pod
// that looked the name up at that moment could find it.
func addUnlistedPods(p *site.Site, count int) []*site.Node {
	p.DNS.SetFaults(site.DNSFaults{OnlyServing: true})
	defer p.DNS.SetFaults(site.DNSFaults{})

	pods := p.AddNodes(count)
	for _, r := range pods {
		p.DNS.Unlist(r.IP)
	}
	return pods
}

// expectStall starts the pods. None may serve for the duration d, and each must log a line with all parts.
func expectStall(p *site.Site, d time.Duration, pods []*site.Node, parts ...string) {
	p.T.Helper()
	for _, r := range pods {
		r.Start()
	}
	staysUnready := func() {
		if slices.ContainsFunc(pods, (*site.Node).IsServing) {
			p.T.Fatal("a new pod serves without the list")
		}
	}
	p.Observe(d, staysUnready)
	p.Await(fmt.Sprint("the new pods log ", parts), func() bool {
		staysUnready()
		return !slices.ContainsFunc(pods, func(r *site.Node) bool { return r.Logged(parts...) == nil })
	})
}

// New pods that an old one cannot send to start no second list, although they outnumber it.
func TestPlatformOneWayRolloutStalls(t *testing.T) {
	inParallel(t, map[string]func(p *site.Site, old *site.Node, added []*site.Node){
		"second network": func(p *site.Site, _ *site.Node, added []*site.Node) { addSecondNetwork(p, added) },
		"one-way firewall": func(p *site.Site, old *site.Node, added []*site.Node) {
			site.OnlyLong(p.T)
			for _, r := range added {
				r.Filter(site.From(old)+"udp dport "+site.GossipPort+" drop", site.From(old)+"tcp dport "+site.GossipPort+" drop")
			}
		},
	}, func(t *testing.T, fault func(*site.Site, *site.Node, []*site.Node)) {
		p := newPlatform(t, gossipAlone)
		old, added := p.ColdStart(1)[0], p.AddNodes(2)
		fault(p, old, added)
		expectStall(p, 20*time.Second, added, "not ready", old.IP, "RESCIND_GOSSIP_ADVERTISE")

		// The platform goes on with the rollout, which makes it a total restart.
		site.Release(p.Good()...)
		old.Terminate()
		p.AwaitServing(added...)
		p.ProveOneList(added...)
	})
}

// The new pods have started a list before the old ones find them. The old ones then stop confirming logouts.
func TestPlatformSecondNetworkIsFoundLate(t *testing.T) {
	t.Parallel()
	p := newPlatform(t, gossipAlone)
	old := p.ColdStart(3)
	before := p.Good()[0]
	before.Release()
	added := addUnlistedPods(p, 2)
	addSecondNetwork(p, added)
	p.Run(added...)
	for _, r := range added {
		p.DNS.List(r.IP)
	}
	old[2].Terminate() // The others now look at DNS without delay.
	for _, r := range old[:2] {
		p.Await("a logout is unconfirmed", func() bool {
			return r.TryLogOut(r.LogIn(), "").Status == http.StatusAccepted
		})
	}
	p.AwaitStatus(before, http.StatusServiceUnavailable, added...)
	p.Observe(10*time.Second, func() {
		old[0].Expect("a logout that the new pods miss", old[0].TryLogOut(old[0].LogIn(), ""), http.StatusAccepted)
	})
	p.AwaitStatus(added[0].LogInAndOut(), http.StatusUnauthorized, p.Running()...)
}
