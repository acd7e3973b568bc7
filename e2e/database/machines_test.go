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

// Each new process starts before the old one ends, as with tableflip. The firewalls open only the usual port.
func TestDatabaseFaultsOverlappingRestart(t *testing.T) {
	site.OnlyLong(t)
	t.Parallel()
	for name, advertises := range map[string]bool{"no setting": false, "an advertised address": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFleet(t, sqltest.Postgres)
			start := func(host int, env ...string) {
				if advertises {
					env = append(env, "RESCIND_GOSSIP_ADVERTISE="+f.hosts[host].IP)
				}
				awaitReady(f.startUnconfigured(host, env...))
			}
			restartAll := func(env ...string) {
				for host := range 2 {
					old := f.replicas[host]
					start(host, env...)
					old.Stop()
				}
			}
			replicas := f.replicas[:2]
			f.openOnly(site.GossipPort)
			start(0)
			start(1)
			f.awaitFastLogouts(replicas...)

			restartAll()
			awaitLine(replicas, slowWarning, "the usual port 7946 was taken", "ip_local_port_range", "RESCIND_NATS_URL")
			f.openOnly(site.GossipPort + ", 32768-60999") // This is the default of that range.
			f.awaitFastLogouts(replicas...)

			f.openOnly(site.GossipPort)
			nats := f.AddNATS().Variable()
			restartAll(nats) // The usual port is free now.
			restartAll(nats)
			awaitLine(replicas, "cannot use its usual address", "address already in use")
			f.awaitFastLogouts(replicas...)
		})
	}
}

// openOnly gives the replicas' hosts a firewall that admits these ports, and the host's own TCP connections. It tracks
// no UDP, because two replicas that an old one has introduced would open such a firewall by sending to each other.
func (f *fleet) openOnly(ports string) {
	for _, host := range f.hosts[:fleetSize] {
		host.Filter("meta l4proto tcp ct state established accept",
			"tcp dport {"+ports+"} accept", "udp dport {"+ports+"} accept", "drop")
	}
}
