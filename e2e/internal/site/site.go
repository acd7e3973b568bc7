// Package site describes and runs the site of a system test: machines, the nodes on them, and the servers that the
// nodes need. The comment of package e2e shows how a scenario uses it.
package site

import (
	"crypto/rand"
	"encoding/base64"
	"flag"
	"fmt"
	"net"
	"net/netip"
	"os/exec"
	"sync"
	"testing"
	"time"

	"rescind/cmd/node/e2e/internal/judge"
	"rescind/cmd/node/e2e/internal/launch"
	"rescind/internal/testing/netfault"
	"rescind/internal/testing/sqltest"
)

var faults = flag.String("faults", "", "run the scenarios in network namespaces: short or long")

// Config describes a site.
type Config struct {
	// Program is what the nodes run: Hello, API or Server.
	Program Program

	// Namespaces gives each machine a network namespace on a subnet without a route out. Only such a machine can drop
	// packets. The test then needs root and the flag -faults, and is skipped without them. Otherwise the machines are
	// addresses on loopback.
	Namespaces bool

	// Gossip lets the nodes gossip. With a Database they find each other there. Otherwise their seed is APIName if they
	// run Hello, and the list of all nodes if they run another program.
	Gossip bool

	// NATS starts a NATS server on a machine of its own, and connects the nodes to it.
	NATS bool

	// Database starts a server of that kind on a machine of its own. The nodes, which must not run Hello, keep their
	// logouts there.
	Database sqltest.Kind

	// Env holds more variables for all nodes.
	Env []string
}

// Site is a running site. It ends with its test. Any goroutine may send requests to its nodes. Only the test's
// goroutine may change the site, unless a method says otherwise.
type Site struct {
	T     *testing.T
	Judge judge.Judge

	Network  *netfault.Network // This is nil on loopback.
	DNS      *DNS              // This is nil unless the nodes run Hello.
	NATS     []*NATS
	Database *Database

	Key    string // This is the cluster's key, in base64.
	Secret string // Tokens are signed with this secret, by HS256.

	// A node reads these fields whenever it starts. Of two variables with one name, the later one applies.
	Program Program
	Env     []string

	// Prefix6 gives the machines that are added next an IPv6 address too.
	Prefix6 string

	// Steady means that no fault keeps a serving node from deciding, so that the judge accepts no 503. Change it only
	// while no other goroutine checks tokens.
	Steady bool
	clock  clockWatch

	gossips              bool
	httpPort, gossipPort string
	machines             int

	mu         sync.Mutex // mu guards the fields below.
	nodes      []*Node    // The order is that of AddNode.
	running    []*Node    // The order is that of their start.
	tokens     []*judge.Token
	spotChecks int
}

// New starts the servers of a site, and no node.
func New(t *testing.T, config Config) *Site {
	t.Helper()
	s := &Site{T: t, Key: RandomKey(), Secret: RandomKey(), Program: config.Program, gossips: config.Gossip}
	if config.Namespaces {
		s.useNamespaces()
	} else {
		s.useLoopback()
	}
	t.Cleanup(s.ReportViolations)

	s.Env = []string{"RESCIND_CLUSTER_KEY=" + s.Key}
	if config.Program.usesDNS {
		s.DNS = s.startDNS()
	}
	if config.NATS {
		s.Env = append(s.Env, s.AddNATS().Variable())
	}
	if config.Database != "" {
		s.Database = s.startDatabase(config.Database)
	}
	s.Env = append(s.Env, config.Env...)
	return s
}

var missingForNamespaces = sync.OnceValue(func() string {
	if _, err := exec.LookPath("nft"); err != nil {
		return "needs nftables"
	}
	return netfault.Missing()
})

func (s *Site) useNamespaces() {
	s.T.Helper()
	NeedFaults(s.T)
	if why := missingForNamespaces(); why != "" {
		s.T.Skip("no site: ", why)
	}
	network, err := netfault.NewNetwork(0)
	s.Must(err)
	s.T.Cleanup(func() { s.Must(network.Close()) })

	s.Network = network
	s.httpPort = "8080"
	s.gossipPort = GossipPort
}

// useLoopback gives all machines the same ports, as in a container network.
func (s *Site) useLoopback() {
	s.T.Helper()
	listener, err := net.Listen("tcp", "127.0.0.2:0")
	if err != nil {
		s.T.Skip("no site: needs the loopback addresses 127.0.0.x: ", err)
	}
	s.Must(listener.Close())

	s.httpPort = s.FreePort()
	s.gossipPort = s.FreePort()
}

// StartProcess starts a process whose log the test shows if the judge finds a violation, even at the test's end.
func (s *Site) StartProcess(name string, cmd *exec.Cmd) *launch.Process {
	s.T.Helper()
	p := launch.Start(s.T, name, cmd)
	s.T.Cleanup(s.ReportViolations) // This runs before the cleanup of p.
	return p
}

// FreePort returns a port that no other test gets.
func (s *Site) FreePort() string { return fmt.Sprint(portOf(launch.FreeAddr(s.T))) }

func portOf(addr string) uint16 { return netip.MustParseAddrPort(addr).Port() }

// NeedFaults skips the test unless the flag -faults is set.
func NeedFaults(t *testing.T) {
	t.Helper()
	switch *faults {
	case "short", "long":
	case "":
		t.Skip("the test makes network namespaces; set -faults to short or long")
	default:
		t.Fatalf("-faults is %q; set it to short or long", *faults)
	}
}

// IsLong reports whether the scenarios are to run at their full length.
func IsLong() bool { return *faults == "long" }

// OnlyLong skips the test unless the flag -faults is long.
func OnlyLong(t *testing.T) {
	t.Helper()
	if !IsLong() {
		t.Skip("the test takes more than a minute; set -faults to long")
	}
}

// RandomKey returns a new cluster key or secret.
func RandomKey() string {
	key := make([]byte, 32)
	rand.Read(key)
	return base64.StdEncoding.EncodeToString(key)
}

// Must stops the test if err is not nil.
func (s *Site) Must(err error) {
	s.T.Helper()
	launch.Must(s.T, err)
}

// Note logs an event with the time of day, which the logs of the nodes have too.
func (s *Site) Note(format string, args ...any) {
	s.T.Helper()
	s.T.Logf("%s %s", time.Now().Format("15:04:05.000"), fmt.Sprintf(format, args...))
}
