package database

import (
	"fmt"
	"testing"
	"time"

	"rescind/cmd/node/e2e/internal/site"
	"rescind/internal/testing/sqltest"
)

const slowWarning = `level=WARN msg="logouts take 400 ms`

// awaitLine waits until each node has logged a line with all of the parts.
func awaitLine(nodes []*site.Node, parts ...string) {
	for _, n := range nodes {
		n.Site.Await(fmt.Sprintf("%v logs %q", n, parts), func() bool { return len(n.Logged(parts...)) > 0 })
	}
}

func TestDatabaseFaultsClosedPort(t *testing.T) {
	site.OnlyLong(t)
	t.Parallel()
	f := newFleet(t, sqltest.Postgres)
	for _, host := range f.hosts {
		host.Filter("tcp dport "+site.GossipPort+" drop", "udp dport "+site.GossipPort+" drop")
	}
	f.startAll(true)
	replicas := f.replicas[:]
	f.admit(replicas...)
	replicas[0].LogInAndOut()
	awaitLine(replicas, slowWarning, ":"+site.GossipPort+" own_address=", "open the gossip port")

	f.Repair()
	awaitLine(replicas, "answer this one again")
	awaitLine(replicas, "a member has joined", "connected=2")

	replicas[2].Vanish()
	replicas[0].LogInAndOut()
	f.Observe(75 * time.Second)
	awaitLine(replicas[:2], "a member is gone", "connected=1")
	if warnings := replicas[0].Logged(slowWarning); len(warnings) != 1 {
		t.Errorf("the killed replica has raised a warning: %q", warnings)
	}
	t.Log(replicas[0].Process().Log())
}

// The public addresses are from a range for documentation, and the site has no route out.
func TestDatabaseFaultsPublicAddress(t *testing.T) {
	site.OnlyLong(t)
	t.Parallel()
	for name, bridge := range map[string]string{"alone": "", "beside Docker's bridge": "172.17.0.1/16"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFleet(t, sqltest.Postgres)
			f.Database.Configure("route add 203.0.113.0/24 dev eth0")
			for i, host := range f.hosts[:2] {
				private := host.IP
				host.IP = fmt.Sprint("203.0.113.", 1+i)
				host.Configure("addr del "+private+"/24 dev eth0", "addr add "+host.IP+"/24 dev eth0",
					"route add "+f.Database.IP+" dev eth0")
				if bridge != "" {
					host.Configure("link add docker0 type veth peer name container", "addr add "+bridge+" dev docker0",
						"link set docker0 up", "link set container up")
				}
				f.add(i, "RESCIND_GOSSIP_OFF=false").Start() // With Node.Gossips, the site would name the address.
			}
			replicas := f.replicas[:2]
			f.admit(replicas...)
			awaitLine(replicas, slowWarning, "of no use to other hosts", "gossip.advertise")
			t.Log(replicas[0].Process().Log())

			for _, n := range replicas {
				n.Stop()
				n.Env = append(n.Env, "RESCIND_GOSSIP_ADVERTISE="+n.GossipAddr())
				n.Start()
			}
			awaitLine(replicas, "a member has joined")
		})
	}
}
