package database

import (
	"encoding/json"
	"fmt"
	"testing"

	"rescind/cmd/node/e2e/internal/site"
	"rescind/internal/testing/sqltest"
)

// startUnconfigured starts a replica without a setting for gossip. With Node.Gossips, the site would name the address.
func (f *fleet) startUnconfigured(host int, env ...string) *site.Node {
	n := f.add(host, append(env, "RESCIND_GOSSIP_OFF=false")...)
	n.Start()
	return n
}

// addDeadEnd gives a machine an interface whose other end has no address.
func addDeadEnd(m *site.Machine, name, address string) {
	m.Configure("link add "+name+" up type veth peer name "+name+"-end", "link set "+name+"-end up",
		"addr add "+address+" dev "+name)
}

// awaitFastLogouts waits until each of two replicas gets the other's acknowledgement of a logout. A logout without one
// waits for a lease to expire.
func (f *fleet) awaitFastLogouts(replicas ...*site.Node) {
	for _, n := range replicas {
		f.Await(fmt.Sprint("a logout at ", n, " is acknowledged"), func() bool {
			var receipt struct{ Acknowledged, Missing []any }
			err := json.Unmarshal([]byte(n.TryLogOut(n.LogIn(), "").Body), &receipt)
			return err == nil && len(receipt.Acknowledged) == 1 && len(receipt.Missing) == 0
		})
	}
}

// The site's network is the private one. The public addresses are from a range for documentation, and lead nowhere.
func TestDatabaseFaultsRentedMachines(t *testing.T) {
	t.Parallel()
	f := newFleet(t, sqltest.Postgres)
	for i, host := range f.hosts[:2] {
		addDeadEnd(host, "docker0", "172.17.0.1/16")
		addDeadEnd(host, "public", fmt.Sprintf("203.0.113.%d/24", 1+i))
		host.Configure("route add default via 203.0.113.254")
		f.startUnconfigured(i)
	}
	replicas := f.replicas[:2]
	f.admit(replicas...)

	for _, n := range replicas {
		if len(n.Logged("gossip: listening", "advertised="+n.GossipAddr())) == 0 {
			n.Failf("gossip does not advertise the private address: %q", n.Logged("advertised="))
		}
	}
	f.awaitFastLogouts(replicas...)
}
