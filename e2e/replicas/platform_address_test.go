package replicas

import (
	"fmt"
	"net"
	"testing"
	"time"

	"rescind/cmd/node/e2e/internal/site"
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
			site.OnlyLong(t)
		}
		p := newPlatform(t, gossipAlone)
		p.Prefix6 = n.prefix
		p.DNS.AddIPv6()
		pods := p.AddNodes(2)
		for _, r := range pods {
			r.Filter(site.From(pods...) + "drop")
			if !n.hasA {
				p.DNS.Unlist(r.IP)
			}
		}
		p.DNS.SetFaults(site.DNSFaults{Lag: n.lag})
		for _, r := range pods {
			if !n.hasIPv4 {
				r.Configure("addr del " + r.IP + "/24 dev eth0")
				r.IP = r.IP6
				r.Env = []string{"TEST_DNS_SERVER=" + net.JoinHostPort(p.DNS.IP6, p.DNS.Port)}
			}
			p.DNS.List(r.IP6)
		}
		p.ProveOneList(p.Run(pods...)...)
	})
}

// With both families working, DNS lists each replica twice.
func TestPlatformDualStack(t *testing.T) {
	t.Parallel()
	p := newPlatform(t, gossipAlone)
	p.Prefix6 = "fd77::"
	pods := p.AddNodes(2)
	for _, r := range pods {
		p.DNS.List(r.IP6)
	}
	p.ProveOneList(p.Run(pods...)...)
	pods[0].Terminate()
	p.DNS.Unlist(pods[0].IP6)
	pods[1].LogInAndOut()
	expectNoWarnings(p)
}

func TestPlatformSeedsOnAnotherPort(t *testing.T) {
	t.Parallel()
	p := newPlatform(t, gossipAlone)
	pods := p.AddNodes(2)
	p.Env = append(p.Env, site.Seeds("7000", pods...))
	p.ProveOneList(p.Run(pods...)...)
}

// The seed is a virtual address that each machine translates to one of the pods, as kube-proxy does.
func TestPlatformVirtualIP(t *testing.T) {
	t.Parallel()
	const virtual = "10.77.0.250"
	p := newPlatform(t, gossipAlone)
	pods := p.AddNodes(3)
	p.DNS.List(virtual)
	for _, r := range pods {
		p.DNS.Unlist(r.IP)
		r.SetTable("service", fmt.Sprintf("chain out {\ntype nat hook output priority -100\n"+
			"ip daddr %s dnat ip to numgen random mod 2 map {0: %s, 1: %s}\n}", virtual, pods[0].IP, pods[1].IP))
	}
	p.ProveOneList(p.Run(pods[:2]...)...)
	p.Run(pods[2])
	p.ProveOneList(pods...)
}

// Some DNS services answer with only eight addresses, so a missing address does not mean that a replica is gone.
func TestPlatformEightAddresses(t *testing.T) {
	site.OnlyLong(t)
	t.Parallel()
	p := newPlatform(t, gossipAlone)
	p.DNS.SetFaults(site.DNSFaults{Limit: 8})
	p.ColdStart(11)
	p.Run(p.AddNode())
	p.ProveOneList(p.Running()...)
	pods := p.Running()
	expectMinorityToRefuse(p, pods[:3], pods[3:], func() { p.Separate(site.Drop, pods[:3]...) })
}
