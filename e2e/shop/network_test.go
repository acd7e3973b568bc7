package shop

import (
	"crypto/rand"
	"fmt"
	"strings"

	"rescind/cmd/node/e2e/internal/site"
)

// reset is a verdict that also ends open connections.
const reset = "meta l4proto tcp reject with tcp reset"

// filter adds the chains to a machine. Each call has a table of its own, so that faults can overlap.
func filter(m *site.Machine, chains string) (repair func()) {
	table := "fault_" + rand.Text()
	m.SetTable(table, chains)
	return func() { m.SetTable(table, "") }
}

func chain(hook, rule string) string {
	return fmt.Sprintf("chain %s {\ntype filter hook %[1]s priority 0\n%s\n}\n", hook, rule)
}

// block drops the packets that arrive at one machine from another.
func block(from, to *site.Machine) (repair func()) {
	return filter(to, chain("input", "ip saddr "+from.IP+" drop"))
}

// cut applies a verdict to all packets between a machine and the others, from one moment on.
func cut(m *site.Machine, verdict string, others ...*site.Machine) (repair func()) {
	var ips []string
	for _, other := range others {
		ips = append(ips, other.IP)
	}
	rule := " {" + strings.Join(ips, ",") + "} " + verdict
	return filter(m, chain("input", "ip saddr"+rule)+chain("output", "ip daddr"+rule))
}

// peersOf returns the machines with which a service exchanges packets.
func (s *shop) peersOf(n *site.Node) []*site.Machine {
	if n.Program != &site.LoginService {
		return []*site.Machine{s.balancer}
	}
	return []*site.Machine{s.balancer, s.Database.Machine, s.otherLogin(n).Machine}
}

func (s *shop) otherLogin(n *site.Node) *site.Node {
	if n == s.logins[0] {
		return s.logins[1]
	}
	return s.logins[0]
}

// narrow lets only that many kilobits a second leave a machine. Packets queue for up to two seconds.
func narrow(m *site.Machine, kilobits int) (repair func()) {
	rate := fmt.Sprint(kilobits, "kbit")
	m.Exec("tc", "qdisc", "add", "dev", "eth0", "root", "tbf", "rate", rate, "burst", "2kb", "latency", "2s")
	return func() { m.Exec("tc", "qdisc", "del", "dev", "eth0", "root") }
}
