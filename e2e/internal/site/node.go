package site

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"rescind/cmd/node/e2e/internal/api"
	"rescind/cmd/node/e2e/internal/launch"
	"rescind/internal/testing/fixtures"
)

// Lifetime is the lifetime of the tokens that the site signs, unless the program demands a shorter one.
const Lifetime = 24 * time.Hour

// Node is a machine that runs the site's program. Requests to the program start inside the machine, so that no fault
// of the network affects them.
type Node struct {
	*Machine

	// Start reads these fields.
	Name     string
	Program  *Program // nil means the program of the site.
	Dir      string   // This is the program's working directory.
	Env      []string // These variables override those of the site.
	Args     []string
	Wrapper  []string // This command line gets the program's command line as its last arguments, and runs it.
	Gossips  bool     // The default is Config.Gossip.
	ListenIP string   // The default is the machine's IP.
	API      api.Settings

	Client *http.Client

	socket string
	latest atomic.Pointer[run]
}

// run is one process of a node.
type run struct {
	*launch.Process
	program   Program
	hasServed atomic.Bool

	// requestLength is not 0 if the process runs only during requests. A request lasts this long after its answer.
	requestLength time.Duration
}

// AddNode adds a node on a new machine, with more variables. It lists the node in DNS, but does not start it.
func (s *Site) AddNode(env ...string) *Node { return s.AddNodeOn(s.AddMachine(), env...) }

// AddNodes calls AddNode count times.
func (s *Site) AddNodes(count int, env ...string) (nodes []*Node) {
	for range count {
		nodes = append(nodes, s.AddNode(env...))
	}
	return nodes
}

// AddNodeOn is like AddNode for a given machine.
func (s *Site) AddNodeOn(m *Machine, env ...string) *Node {
	dir, err := os.MkdirTemp("", "rescind-node") // The path of T.TempDir can be too long for a socket.
	s.Must(err)
	s.T.Cleanup(func() { os.RemoveAll(dir) })

	n := &Node{Machine: m, Dir: dir, Env: env, Gossips: s.gossips, socket: filepath.Join(dir, "socket")}
	n.API = api.Settings{Secrets: [][]byte{[]byte(s.Secret)}, Lifetime: Lifetime}
	if s.Database != nil {
		n.API.Driver = UsualDrivers[s.Database.Server.Kind]
		n.API.DSN = s.Database.NodeDSN
	}
	n.Client = &http.Client{
		Transport: &http.Transport{DialContext: n.dialProgram, MaxIdleConnsPerHost: 64},
		Timeout:   fixtures.Patience,
	}
	s.T.Cleanup(n.Client.CloseIdleConnections)
	if s.DNS != nil {
		s.DNS.List(m.IP)
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	n.Name = fmt.Sprint("n", len(s.nodes))
	s.nodes = append(s.nodes, n)
	return n
}

func (n *Node) String() string { return n.Name + " at " + n.IP }

// Addr returns the address of the program's HTTP server.
func (n *Node) Addr() string { return net.JoinHostPort(cmp.Or(n.ListenIP, n.IP), n.Site.httpPort) }

func (n *Node) dialProgram(ctx context.Context, network, addr string) (net.Conn, error) {
	if r := n.latest.Load(); r != nil && r.program.measures {
		return new(net.Dialer).DialContext(ctx, "unix", n.socket)
	}
	return n.Dial(ctx, network, addr)
}

// Process returns the node's latest process, or nil before the first Start.
func (n *Node) Process() *launch.Process {
	if r := n.latest.Load(); r != nil {
		return r.Process
	}
	return nil
}

// Logged returns the lines that contain all parts, from the log of the latest process.
func (n *Node) Logged(parts ...string) []string { return n.Process().Logged(parts...) }

// Start starts the program, also after it has ended, and does not wait for it.
func (n *Node) Start() {
	s := n.Site
	s.T.Helper()
	program := *cmp.Or(n.Program, &s.Program)
	if program.Path == "" {
		program.Path = program.build(s.T)
	}
	if program.usesDNS && s.Database != nil {
		s.T.Fatal("Hello has no database; use API or Server")
	}

	cmd := n.Command(slices.Concat(n.Wrapper, []string{program.Path}, program.args, n.Args)...)
	cmd.Dir = n.Dir
	cmd.Env = program.env(n)
	if !program.follows {
		cmd.Env = append(cmd.Env, n.gossipEnv()...)
	}
	cmd.Env = slices.Concat(cmd.Env, s.Env, n.Env)
	cmd.Env = append(cmd.Env, n.impliedEnv(program, cmd.Env)...)
	_ = os.Remove(n.socket) // A killed process leaves its socket behind.
	n.latest.Store(&run{Process: s.StartProcess(n.String(), cmd), program: program})

	s.Withdraw(n)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.running = append(s.running, n)
}

func (n *Node) gossipEnv() (env []string) {
	s := n.Site
	if !n.Gossips {
		if s.Database != nil {
			return []string{"RESCIND_GOSSIP_OFF=true"}
		}
		return nil
	}

	switch {
	case s.Network == nil:
		env = append(env, "RESCIND_GOSSIP_BIND="+n.GossipAddr())
	case s.DNS == nil: // A machine has no default route. With DNS, the node must find its address by itself.
		env = append(env, "RESCIND_GOSSIP_ADVERTISE="+n.GossipAddr())
	}
	switch {
	case s.DNS != nil:
		env = append(env, "RESCIND_GOSSIP_JOIN=dns+"+APIName+":"+s.gossipPort)
	case s.Database == nil:
		env = append(env, Seeds(s.gossipPort, s.Nodes()...))
	}
	return env
}

// Seeds returns the variable that lists a port of the nodes as seeds.
func Seeds(port string, nodes ...*Node) string {
	var seeds []string
	for _, n := range nodes {
		seeds = append(seeds, net.JoinHostPort(n.IP, port))
	}
	return "RESCIND_GOSSIP_JOIN=" + strings.Join(seeds, ",")
}

// ServeStale makes a node answer checks however far behind it is. An open cluster with disks does not start without it.
const ServeStale = "RESCIND_CHECKS_ON_STALE=serve"

// NameMembers makes the nodes the named members of the site's cluster, from each node's next start.
func (s *Site) NameMembers(nodes ...*Node) {
	var names []string
	for _, n := range nodes {
		names = append(names, n.Name)
	}
	s.Env = append(s.Env, "RESCIND_CLUSTER_MEMBERS="+strings.Join(names, ","))
}

// Nodes returns all nodes that were added.
func (s *Site) Nodes() []*Node {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.nodes)
}

// Running returns the nodes that the test has started and not ended, oldest first.
func (s *Site) Running() []*Node {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.running)
}

// Withdraw removes the nodes from Running, so that spot checks and Roll leave them alone. Their programs go on.
func (s *Site) Withdraw(nodes ...*Node) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.running = slices.DeleteFunc(s.running, func(n *Node) bool { return slices.Contains(nodes, n) })
}

// Kill crashes the programs of the nodes at once. Their machines stay in DNS, and refuse connections.
func (s *Site) Kill(nodes ...*Node) {
	s.Note("%v are killed", nodes)
	s.Withdraw(nodes...)
	var processes []*launch.Process
	for _, n := range nodes {
		processes = append(processes, n.Process())
	}
	launch.Kill(processes...)
}

// Kill crashes the program. The machine stays in DNS, and refuses connections.
func (n *Node) Kill() { n.Site.Kill(n) }

// Vanish kills the machine. Its address stays in DNS, and drops all packets.
func (n *Node) Vanish() {
	n.Site.Note("%v vanishes", n)
	n.Disconnect()
	n.Kill()
}

// Stop sends SIGTERM, and demands a clean exit. Any goroutine may call it.
func (n *Node) Stop() {
	n.Site.Withdraw(n)
	n.Process().Stop()
}

// Terminate deletes the node as a rollout does. It is like Stop, but checks the other nodes meanwhile. Afterwards the
// address leaves DNS, and in a namespace it drops all packets.
func (n *Node) Terminate() {
	s := n.Site
	s.T.Helper()
	s.Note("%v gets SIGTERM", n)
	s.Withdraw(n)
	n.Process().End(syscall.SIGTERM)
	s.Await(n.Name+" exits", n.Process().HasExited)
	n.Process().ExpectSuccess()

	if s.Network != nil {
		n.Disconnect()
	}
	if s.DNS != nil {
		s.DNS.Unlist(n.IP)
	}
}

// Freeze takes all processor time from the program. Requests to it wait until Thaw, and spot checks leave it out.
func (n *Node) Freeze() { n.Process().Freeze() }

// Thaw ends a freeze.
func (n *Node) Thaw() { n.Process().Thaw() }

// RunOnDemand freezes the program. From now on it runs only during a request and for requestLength afterwards, as on
// AWS Lambda. Only one goroutine may then use the node.
func (n *Node) RunOnDemand(requestLength time.Duration) {
	n.latest.Load().requestLength = requestLength
	n.Freeze()
}

// IsOnDemand reports whether RunOnDemand was called.
func (n *Node) IsOnDemand() bool { return n.latest.Load().requestLength != 0 }

// IsServing reports whether the program is ready for requests, and not frozen. A program that has exited by itself
// is a violation.
func (n *Node) IsServing() bool {
	r := n.latest.Load()
	switch {
	case r == nil:
		return false
	case r.HasExited() && !r.IsEnding():
		n.Site.Judge.Violate("%v has ended with %v", n, r.Wait())
		return false
	case r.IsEnding(), r.IsFrozen():
		return false
	case !r.hasServed.Load() && n.isReady(r.program):
		r.hasServed.Store(true)
	}
	return r.hasServed.Load()
}

func (n *Node) isReady(program Program) bool {
	if program.ready != "" {
		return n.Send(program.ready, "").Status == http.StatusOK
	}
	conn, err := n.dialProgram(n.Site.T.Context(), "tcp", n.Addr())
	return err == nil && conn.Close() == nil
}
