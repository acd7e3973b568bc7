package outages

import (
	"fmt"
	"testing"

	"rescind/cmd/node/e2e/internal/site"
)

// Replicas that advertise a wrong address serve well, until an outage of the database needs their roll call.

func TestOutageWithPodsInAReservedRange(t *testing.T) {
	site.OnlyLong(t)
	t.Parallel()
	for _, prefix := range []string{"240.0.0.", "198.18.0."} {
		t.Run(prefix+"0", func(t *testing.T) {
			t.Parallel()
			f := newFleet(t, postgres, 2)
			f.Database.Configure("route add " + prefix + "0/24 dev eth0")
			for _, n := range f.nodes {
				n.Configure("addr del "+n.IP+"/24 dev eth0", fmt.Sprintf("addr add %s%d/24 dev eth0", prefix, n.Host),
					"route add "+f.Database.IP+" dev eth0")
				n.Env = append(n.Env, "RESCIND_GOSSIP_ADVERTISE=")
			}
			f.expectServiceInAnOutage()
		})
	}
}

func TestOutageOnIPv6(t *testing.T) {
	site.OnlyLong(t)
	t.Parallel()
	f := newFleet(t, postgres, 0)
	f.Prefix6 = "fd77::"
	f.nodes = f.AddNodes(2)

	mistaken := f.AddNode()
	mistaken.Env = []string{"RESCIND_GOSSIP_ADVERTISE=" + mistaken.IP6 + ":" + site.GossipPort}
	mistaken.Start()
	f.Withdraw(mistaken)
	if exit := mistaken.Process().Wait(); exit.Success() || mistaken.Logged("GOSSIP_ADVERTISE", "brackets") == nil {
		mistaken.Failf("the start has ended with %v, want an error that asks for brackets", exit)
	}

	for _, n := range f.nodes {
		n.Env = []string{"RESCIND_GOSSIP_ADVERTISE=[" + n.IP6 + "]:" + site.GossipPort}
	}
	f.expectServiceInAnOutage()
}

func (f *fleet) expectServiceInAnOutage() {
	u := f.start()
	f.Observe(maxRecovery) // The replicas find each other.
	f.Database.Crash()
	f.Observe(aftermath)
	f.Database.Restart()
	f.expectService(u)
}
