package members

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"rescind/cmd/node/e2e/internal/site"
)

// pathCase is a fault of the network between a node that holds revocations and one
// that is new.
type pathCase struct {
	name      string
	fault     [][]string // commands, in both hosts
	only      int        // in which host alone; -1: in both
	bind      string     // of the joining node; empty means its IPv4 address
	advertise string     // of the joining node
	converges bool
	told      string // text that one of the two nodes must report; empty if none
}

func block(protocol string) []string {
	return []string{"iptables", "-w", "-A", "INPUT", "-p", protocol, "--dport", site.GossipPort, "-j", "DROP"}
}

var pathCases = []pathCase{
	{name: "none", only: -1, converges: true},
	{
		name: "UDP closed, TCP open", fault: [][]string{block("udp")}, only: -1, converges: true,
		told: "UDP is blocked in both directions",
	},
	{
		name: "UDP closed towards the joining node", fault: [][]string{block("udp")},
		only: 1, converges: true, told: "UDP",
	},
	{
		name: "UDP closed from the joining node", fault: [][]string{block("udp")},
		only: 0, converges: true, told: "UDP",
	},
	{name: "TCP closed, UDP open", fault: [][]string{block("tcp")}, only: -1, told: "joining needs TCP"},
	{
		name: "TCP closed towards the joining node", fault: [][]string{block("tcp")},
		only: 1, converges: true, told: "TCP",
	},
	{name: "segments above 1,280 bytes vanish", fault: [][]string{
		{"ip", "link", "set", "eth0", "gso_max_segs", "1"},
		{"iptables", "-w", "-A", "INPUT", "-p", "tcp", "-m", "length", "--length", "1281:65535", "-j", "DROP"},
	}, only: -1, converges: true},
	{name: "a wrong gossip.advertise", only: -1, advertise: "10.77.0.99:7946", told: "10.77.0.99:7946"},
	{name: "the joining node has only IPv6, the others IPv4", only: 1, bind: ":" + site.GossipPort, fault: [][]string{
		{"ip", "addr", "flush", "dev", "eth0"},
		{"ip", "addr", "add", "fd77::2/64", "dev", "eth0", "nodad"},
	}, told: "is an address of IPv4, and this host has only IPv6"},
	{
		name: "20 % loss", fault: [][]string{
			{"iptables", "-w", "-A", "INPUT", "-i", "eth0", "-m", "statistic", "--mode", "random", "--probability",
				"0.2", "-j", "DROP"},
		}, only: -1, converges: true,
	},
}

// pathRecords are more than fit one message of 64 KiB.
const pathRecords = 3000

// TestPaths injects network faults between two nodes. A joining node that becomes ready holds everything, never
// understates its staleness, and reports which traffic is blocked. docs/server/operate.md summarises the
// cases.
func TestPaths(t *testing.T) {
	site.OnlyLong(t)
	for _, c := range pathCases {
		t.Run(c.name, c.run)
	}
	for _, c := range eventCases {
		t.Run(c.name, c.check)
	}
}

func (c pathCase) run(t *testing.T) {
	n := newNetwork(t, 2)
	for host := range 2 {
		for _, f := range c.fault {
			if c.only < 0 || c.only == host {
				n.hosts[host].Exec(f...)
			}
		}
	}
	n.startNode(0, nodeConfig{Bind: n.gossipAt(0)})
	holder, joiner := pathClient(n, 0), pathClient(n, 1)
	patient(t, "the first node is ready", func() bool { return holder.state().Ready })
	for i := range pathRecords {
		holder.get(fmt.Sprintf("/revoke?id=old-%d", i))
	}
	n.startNode(1, nodeConfig{
		Bind: cmp.Or(c.bind, n.gossipAt(1)), Advertise: c.advertise, Join: []string{n.gossipAt(0)},
	})
	converged, said := false, ""
	within(25*time.Second, func() (done bool) {
		s := joiner.state()
		if s.Ready && s.Total < pathRecords {
			t.Errorf("ready with %d of %d", s.Total, pathRecords)
			return true
		}
		converged = s.Ready && s.Total >= pathRecords
		for _, p := range slices.Concat(s.Problems, holder.state().Problems) {
			if c.told != "" && strings.Contains(p, c.told) {
				said = p
			}
		}
		return converged == c.converges && (c.told == "" || said != "")
	})
	if converged != c.converges {
		t.Errorf("converges: %v; %+v", converged, joiner.state())
	}
	if c.told != "" && said == "" {
		t.Errorf("nobody says %q; %+v, %+v", c.told, joiner.state(), holder.state())
	}
	c.truthful(holder, joiner)
}

// truthful revokes for a while, and checks that the joining node never understates its staleness.
func (c pathCase) truthful(holder, joiner pathNode) {
	for i := range 5 {
		token := holder.revoke(fmt.Sprint("new-", i))
		within(5*time.Second, func() bool {
			stated := joiner.state().Known
			return joiner.refuses(token) || (!stated && !c.converges)
		})
	}
}
