//go:build unix

package replicas

import (
	"fmt"
	"net"
	"testing"
	"time"
)

func TestPlatformIPv6(t *testing.T) {
	type network struct {
		prefix        string
		hasIPv4, hasA bool // If a pod has IPv4, it reaches only the DNS server by it.
		lag           time.Duration
	}
	inParallel(t, map[string]network{
		"only private IPv6":           {prefix: "fd77::"},
		"only global IPv6, DNS lags":  {prefix: "2001:db8::", lag: 2 * time.Second},
		"useless IPv4, DNS lags":      {prefix: "fd77::", hasIPv4: true, lag: 2 * time.Second},
		"useless IPv4 that DNS lists": {prefix: "fd77::", hasIPv4: true, hasA: true},
	}, func(t *testing.T, n network) {
		if n.hasA { // Half of the seed's addresses are silent.
			onlyLong(t)
		}
		p := newPlatform(t, gossipAlone)
		p.prefix6 = n.prefix
		p.zone.addIPv6()
		pods := p.addPods(2)
		for _, r := range pods {
			r.filter(from(pods...) + "drop")
			if !n.hasA {
				p.zone.unlist(r.ip)
			}
		}
		p.zone.setFaults(zoneFaults{lag: n.lag})
		for _, r := range pods {
			if !n.hasIPv4 {
				r.configure("addr del " + r.ip + "/24 dev eth0")
				r.ip, r.env = r.ip6, []string{"TEST_DNS_SERVER=" + net.JoinHostPort(p.zone.ip6, "53")}
			}
			p.zone.list(r.ip6)
		}
		p.proveOneList(p.run(pods...)...)
	})
}

// With both families working, DNS lists each replica twice.
func TestPlatformDualStack(t *testing.T) {
	t.Parallel()
	p := newPlatform(t, gossipAlone)
	p.prefix6 = "fd77::"
	pods := p.addPods(2)
	for _, r := range pods {
		p.zone.list(r.ip6)
	}
	p.proveOneList(p.run(pods...)...)
	pods[0].terminate()
	p.zone.unlist(pods[0].ip6)
	pods[1].logOut()
	p.expectNoWarnings()
}

func TestPlatformSeedsOnAnotherPort(t *testing.T) {
	t.Parallel()
	p := newPlatform(t, gossipAlone)
	pods := p.addPods(2)
	p.env = append(p.env, fixedSeeds("7000", pods))
	p.proveOneList(p.run(pods...)...)
}

// The seed is a virtual address that each machine translates to one of the pods, as kube-proxy does.
func TestPlatformVirtualIP(t *testing.T) {
	t.Parallel()
	const virtual = "10.77.0.250"
	p := newPlatform(t, gossipAlone)
	pods := p.addPods(3)
	p.zone.list(virtual)
	for _, r := range pods {
		p.zone.unlist(r.ip)
		p.must(p.network.SetTable(r.host, "service", fmt.Sprintf("chain out {\ntype nat hook output priority -100\n"+
			"ip daddr %s dnat ip to numgen random mod 2 map {0: %s, 1: %s}\n}", virtual, pods[0].ip, pods[1].ip)))
	}
	p.proveOneList(p.run(pods[:2]...)...)
	p.run(pods[2])
	p.proveOneList(pods...)
}

// Some DNS services answer with only eight addresses, so a missing address does not mean that a replica is gone.
func TestPlatformEightAddresses(t *testing.T) {
	onlyLong(t)
	t.Parallel()
	p := newPlatform(t, gossipAlone, rejectMode)
	p.zone.setFaults(zoneFaults{limit: 8})
	p.coldStart(11)
	p.run(p.addPod())
	p.proveOneList(p.pods...)
	p.expectMinorityToRefuse(p.pods[:3], p.pods[3:], func() { p.separate("drop", p.pods[:3]...) })
}
