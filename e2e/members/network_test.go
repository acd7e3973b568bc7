package members

import (
	"fmt"
	"testing"
	"time"

	"rescind/internal/testing/netfault"
)

// network fails the test where a fault can't be made.
type network struct {
	t *testing.T
	*netfault.Network
}

func newNetwork(t *testing.T, hosts int) *network {
	t.Helper()
	n, err := netfault.NewNetwork(hosts)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = n.Close() }) // what runs in it is ended afterwards, at the latest with the test
	return &network{t, n}
}

func (n *network) must(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatal(err)
	}
}

func (n *network) deafen(host int, from ...int) { n.must(n.Deafen(host, from...)) }

func (n *network) thin(host int, share float64) { n.must(n.Thin(host, share)) }

func (n *network) slow(host int) string {
	how, err := n.Slow(host)
	n.must(err)
	return how
}

func (n *network) heal() { n.must(n.Heal()) }

// in runs a command inside a host.
func (n *network) in(host int, args ...string) {
	n.t.Helper()
	if out, err := n.Command(host, args...).CombinedOutput(); err != nil {
		n.t.Fatalf("%v: %v: %s", args, err, out)
	}
}

// forgetIdle puts a stateful firewall in front of a host. The firewall forgets a connection that is idle for the given
// time.
func (n *network) forgetIdle(host int, idle time.Duration) {
	n.t.Helper()
	const settings = "/proc/sys/net/netfilter/nf_conntrack_tcp_"
	n.in(
		host,
		"sh",
		"-c",
		fmt.Sprintf("echo 0 > %sloose && echo %.0f > %stimeout_established", settings, idle.Seconds(), settings),
	)
	for _, chain := range []string{"INPUT", "OUTPUT"} {
		n.in(host, "iptables", "-w", "-A", chain, "-p", "tcp", "-m", "conntrack", "--ctstate", "INVALID", "-j", "DROP")
	}
}
