package site

import (
	"context"
	"fmt"
	"net"
	"os/exec"
	"strings"

	"rescind/cmd/node/e2e/internal/launch"
)

// GossipPort is the port on which nodes in namespaces gossip.
const GossipPort = "7946"

// These verdicts say what a filter does with a packet.
const (
	Drop   = "drop"   // The sender hears nothing, as from a dead machine.
	Reject = "reject" // The sender gets an error at once.
)

// Machine is a network namespace, or an address on loopback. The methods that change its network need a namespace.
type Machine struct {
	Site    *Site
	Host    int // This is the machine's number in Site.Network.
	IP, IP6 string
}

// AddMachine adds a machine. A site has at most 253.
func (s *Site) AddMachine() *Machine {
	m := &Machine{Site: s, Host: s.machines}
	s.machines++
	if s.Network == nil {
		m.IP = fmt.Sprint("127.0.0.", m.Host+2)
		return m
	}

	_, err := s.Network.AddHost()
	s.Must(err)
	m.IP = s.Network.Address(m.Host)
	if s.Prefix6 != "" {
		m.AddIPv6()
	}
	return m
}

// GossipAddr returns the address at which a node on this machine gossips.
func (m *Machine) GossipAddr() string { return net.JoinHostPort(m.IP, m.Site.gossipPort) }

// Command returns a command that runs on the machine.
func (m *Machine) Command(line ...string) *exec.Cmd {
	if m.Site.Network == nil {
		return exec.Command(line[0], line[1:]...)
	}
	return m.Site.Network.Command(m.Host, line...)
}

// Exec runs a command on the machine. The test stops unless the command succeeds.
func (m *Machine) Exec(line ...string) {
	m.Site.T.Helper()
	launch.Run(m.Site.T, m.Command(line...))
}

// Dial opens a TCP connection from the machine.
func (m *Machine) Dial(ctx context.Context, _, addr string) (net.Conn, error) {
	if m.Site.Network == nil {
		return new(net.Dialer).DialContext(ctx, "tcp", addr)
	}
	return m.Site.Network.Dial(ctx, m.Host, addr)
}

// Listens reports whether the machine can connect to addr.
func (m *Machine) Listens(addr string) bool {
	conn, err := m.Dial(m.Site.T.Context(), "tcp", addr)
	return err == nil && conn.Close() == nil
}

// Inside calls do, whose sockets and child processes then belong to the machine. The test stops if do fails.
func (m *Machine) Inside(do func() error) {
	m.Site.T.Helper()
	var err error
	if m.Site.Network == nil {
		err = do()
	} else {
		m.Site.Must(m.Site.Network.Inside(m.Host, func() { err = do() }))
	}
	m.Site.Must(err)
}

func (m *Machine) needNamespace() {
	if m.Site.Network == nil {
		m.Site.T.Fatal("a fault of the network needs Config.Namespaces")
	}
}

// Configure runs commands of ip(8), such as "link set eth0 down".
func (m *Machine) Configure(commands ...string) {
	m.needNamespace()
	m.Site.Must(m.Site.Network.Configure(m.Host, commands...))
}

// AddIPv6 gives the machine an address with Site.Prefix6.
func (m *Machine) AddIPv6() {
	m.IP6 = fmt.Sprint(m.Site.Prefix6, m.Host+1)
	m.Configure("addr add " + m.IP6 + "/64 dev eth0 nodad")
}

// SetTable replaces the chains of one nftables table.
func (m *Machine) SetTable(name, chains string) {
	m.needNamespace()
	m.Site.Must(m.Site.Network.SetTable(m.Host, name, chains))
}

// Filter replaces the nftables rules for the packets from other machines. Without rules, it repairs the machine.
func (m *Machine) Filter(rules ...string) {
	m.SetTable("faults", "chain in {\ntype filter hook input priority 0\niif lo accept\n"+strings.Join(rules, "\n")+"\n}")
}

// Disconnect drops all packets in both directions for good, so that not even the end of a connection is announced.
func (m *Machine) Disconnect() {
	m.SetTable("power", "chain in {\ntype filter hook input priority 0; policy drop\n}\n"+
		"chain out {\ntype filter hook output priority 0; policy drop\n}")
}

// From returns the beginning of a rule for Filter that matches the packets from the nodes.
func From(nodes ...*Node) string {
	var ips []string
	for _, n := range nodes {
		ips = append(ips, n.IP)
	}
	return "ip saddr {" + strings.Join(ips, ",") + "} "
}

// Separate applies the verdict Drop or Reject to all packets between some nodes and the rest of the site. Those nodes
// still reach each other and DNS.
func (s *Site) Separate(verdict string, some ...*Node) {
	s.T.Helper()
	s.Note("%v are separated by %s", some, verdict)
	for _, m := range s.filtered() {
		m.Filter(From(some...) + verdict)
	}

	rules := []string{From(some...) + "accept", "ip protocol icmp accept"}
	if s.DNS != nil {
		rules = append(rules, "ip saddr "+s.DNS.IP+" accept")
	}
	for _, n := range some {
		n.Filter(append(rules, verdict)...)
	}
}

// Repair removes the filters of all running nodes and of the servers.
func (s *Site) Repair() {
	s.T.Helper()
	for _, m := range s.filtered() {
		m.Filter()
	}
	s.Note("the network is repaired")
}

func (s *Site) filtered() (machines []*Machine) {
	for _, n := range s.Running() {
		machines = append(machines, n.Machine)
	}
	for _, n := range s.NATS {
		machines = append(machines, n.Machine)
	}
	if s.Database != nil {
		machines = append(machines, s.Database.Machine)
	}
	return machines
}
