package site

import (
	"fmt"
	"net"
	"os"
	"path/filepath"

	"rescind/cmd/node/e2e/internal/launch"
)

// NATS is one server of the site's NATS cluster. It does not tell its clients about the other servers.
type NATS struct {
	*Machine
	*launch.Process // This is the latest run.

	Port string

	routePort string
	settings  string
}

// AddNATS starts another server. The settings are more lines of its configuration file, such as those of JetStream.
// A server with settings does not join the cluster.
func (s *Site) AddNATS(settings ...string) *NATS {
	n := s.NewNATS(s.AddMachine(), settings...)
	n.Start()
	return n
}

// NewNATS is like AddNATS for a given machine, but does not start the server.
func (s *Site) NewNATS(m *Machine, settings ...string) *NATS {
	n := &NATS{Machine: m, Port: s.FreePort(), routePort: s.FreePort()}
	s.NATS = append(s.NATS, n)

	n.settings = fmt.Sprintf("listen: %q\n", n.Addr())
	for _, line := range settings {
		n.settings += line + "\n"
	}
	if len(settings) == 0 {
		n.settings += fmt.Sprintf("cluster {name: test, listen: %q, no_advertise: true, routes: [%q]}\n",
			n.routeAddr(), "nats://"+s.NATS[0].routeAddr())
	}
	return n
}

// Addr returns the address for clients.
func (n *NATS) Addr() string { return net.JoinHostPort(n.IP, n.Port) }

func (n *NATS) routeAddr() string { return net.JoinHostPort(n.IP, n.routePort) }

// Variable returns the variable that connects a node to this server.
func (n *NATS) Variable() string { return "RESCIND_NATS_URL=nats://" + n.Addr() }

// Start starts the server, also after Kill, and waits until it listens.
func (n *NATS) Start() {
	t := n.Site.T
	file := filepath.Join(t.TempDir(), "nats.conf")
	n.Site.Must(os.WriteFile(file, []byte(n.settings), 0o600))
	n.Process = n.Site.StartProcess("NATS at "+n.IP, n.Command(launch.NATSServer(t), "-c", file))
	n.Await("NATS listens", func() bool { return n.Listens(n.Addr()) })
}
