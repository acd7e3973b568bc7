//go:build unix

package replicas

import (
	"fmt"
	"log"
	"os"
	"strings"

	"github.com/nats-io/nats-server/v2/server"

	"rescind/internal/testing/proc"
)

// machine is one network namespace of a platform.
type machine struct {
	p       *platform
	host    int
	ip, ip6 string
}

func (p *platform) addMachine() *machine {
	host, err := p.network.AddHost()
	p.must(err)
	m := &machine{p: p, host: host, ip: p.network.Address(host)}
	if p.prefix6 != "" {
		m.addIPv6()
	}
	return m
}

func (m *machine) configure(commands ...string) { m.p.must(m.p.network.Configure(m.host, commands...)) }

func (m *machine) addIPv6() {
	m.ip6 = fmt.Sprint(m.p.prefix6, m.host+1)
	m.configure("addr add " + m.ip6 + "/64 dev eth0 nodad")
}

// filter replaces the nftables rules for the packets from other machines. Without rules, it repairs the machine.
func (m *machine) filter(rules ...string) {
	m.p.must(m.p.network.SetTable(m.host, "faults",
		"chain in {\ntype filter hook input priority 0\niif lo accept\n"+strings.Join(rules, "\n")+"\n}"))
}

// disconnect drops all packets in both directions, so that not even the end of a connection is announced.
func (m *machine) disconnect() {
	m.p.must(m.p.network.SetTable(m.host, "power",
		"chain in {\ntype filter hook input priority 0; policy drop\n}\n"+
			"chain out {\ntype filter hook output priority 0; policy drop\n}"))
}

// from returns the nftables expression for packets from the pods.
func from(pods ...*pod) string {
	var ips []string
	for _, r := range pods {
		ips = append(ips, r.ip)
	}
	return "ip saddr {" + strings.Join(ips, ",") + "} "
}

// separate applies the verdict drop or reject to all packets between some pods and the other pods and NATS servers.
func (p *platform) separate(verdict string, some ...*pod) {
	p.note("%s%s", from(some...), verdict)
	for _, r := range p.pods {
		r.filter(from(some...) + verdict)
	}
	for _, n := range p.nats {
		n.filter(from(some...) + verdict)
	}
	for _, r := range some {
		r.filter(from(some...)+"accept", "ip saddr "+p.zone.ip+" accept", "ip protocol icmp accept", verdict)
	}
}

// repair removes the filters of all pods and NATS servers.
func (p *platform) repair() {
	for _, r := range p.pods {
		r.filter()
	}
	for _, n := range p.nats {
		n.filter()
	}
	p.note("the network is repaired")
}

// natsSettingsVariable makes the test binary a NATS server with the given configuration.
const natsSettingsVariable = "TEST_NATS_SETTINGS"

func serveNATS(settings string) {
	options := new(server.Options)
	if err := options.ProcessConfigString(settings); err != nil {
		log.Fatal(err)
	}
	s, err := server.NewServer(options)
	if err != nil {
		log.Fatal(err)
	}
	s.Start()
	s.WaitForShutdown()
}

// natsMachine is one server of the platform's NATS cluster. It does not tell its clients about the other servers.
type natsMachine struct {
	*machine
	*proc.Process
}

func (p *platform) addNATS() *natsMachine {
	n := &natsMachine{machine: p.addMachine()}
	p.nats = append(p.nats, n)
	n.start()
	return n
}

func (n *natsMachine) variable() string { return "RESCIND_NATS_URL=nats://" + n.ip + ":4222" }

func (n *natsMachine) start() {
	p := n.p
	self, err := os.Executable()
	p.must(err)
	cmd := p.network.Command(n.host, self)
	cmd.Env = []string{fmt.Sprintf(
		`%s=listen: "%s:4222", cluster {name: test, listen: "%[2]s:6222", no_advertise: true, routes: ["nats://%s:6222"]}`,
		natsSettingsVariable, n.ip, p.nats[0].ip)}
	n.Process, err = proc.Start("NATS", cmd)
	p.must(err)
	p.t.Cleanup(n.Process.Kill)
	p.await("NATS listens", func() bool {
		conn, err := p.network.Dial(p.t.Context(), n.host, n.ip+":4222")
		return err == nil && conn.Close() == nil
	})
}
