package members

import (
	"cmp"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"rescind"
	"rescind/cluster"
	"rescind/httpapi/diagnosis"
	"rescind/internal/testing/netfault"
)

var paths = flag.Bool("faults.paths", false, "try faults of the network between two nodes")

// TestMain also serves as a node, to be run inside a host of a network.
func TestMain(m *testing.M) {
	if config := os.Getenv("FAULTS_NODE"); config != "" {
		if err := runNode([]byte(config)); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		os.Exit(0)
	}
	if addr := os.Getenv("FAULTS_NATS"); addr != "" {
		fmt.Fprintln(os.Stderr, runNATS(addr))
		os.Exit(1)
	}
	os.Exit(m.Run())
}

// nodeConfig configures a node of a path test.
type nodeConfig struct {
	Name, Dir       string
	Bind, Advertise string   // of gossip; no Bind: without it
	Join            []string // none: the first of its cluster
	NATS            string   // a URL; empty: without it
	Key             string   // empty: pathsKey
}

const (
	pathsIssuer = "https://paths.rescind.invalid"
	pathsKey    = "0123456789abcdef0123456789abcdef"
)

// runNode runs a node and serves its state at the loopback of its host.
func runNode(config []byte) error {
	var c nodeConfig
	if err := json.Unmarshal(config, &c); err != nil {
		return err
	}
	cfg := cluster.Config{
		Name: c.Name, DataDir: c.Dir, Key: []byte(cmp.Or(c.Key, pathsKey)), JoinTimeout: 5 * time.Second,
		Bootstrap: len(c.Join) == 0 && c.NATS == "",
		Logger:    slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelWarn})),
	}
	if c.Bind != "" {
		cfg.Gossip = &cluster.Gossip{Bind: c.Bind, Advertise: c.Advertise, Join: c.Join}
	}
	if c.NATS != "" {
		cfg.NATS = &cluster.NATS{URL: c.NATS}
	}
	n, err := cluster.Start(cfg)
	if err != nil {
		return err
	}
	mux := http.NewServeMux()
	mux.HandleFunc("/state", func(w http.ResponseWriter, _ *http.Request) {
		status := n.Status()
		var names []string
		for _, p := range diagnosis.Problems(diagnosis.View{Status: status}) {
			names = append(names, p.Name+": "+p.What)
		}
		s := state{
			Ready: status.Ready, Known: status.Staleness.Known, Bound: status.Staleness.Bound, Total: status.Total,
			Identity: status.Identity, Problems: names,
		}
		for _, m := range status.Members {
			if m.State == cluster.MemberAlive {
				s.Alive++
			}
		}
		for _, c := range status.Transports {
			s.Reconnects += c.Reconnects
		}
		_ = json.NewEncoder(w).Encode(s)
	})
	mux.HandleFunc("/revoke", func(w http.ResponseWriter, r *http.Request) {
		key := rescind.Key{Scope: rescind.ScopeJTI, Issuer: pathsIssuer, ID: r.FormValue("id")}
		if _, err := n.Revoke(r.Context(), rescind.Revocation{Key: key}, rescind.AckLocal); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		}
	})
	mux.HandleFunc("/check", func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, n.Check(rescind.Token{Issuer: pathsIssuer, ID: r.FormValue("id")}))
	})
	server := &http.Server{Addr: httpAddr, Handler: mux, ReadHeaderTimeout: time.Second}
	return server.ListenAndServe()
}

type state struct {
	Ready, Known bool
	Bound        time.Duration
	Total        int
	Alive        int    // other members
	Reconnects   uint64 // to NATS
	Identity     string // of the cluster
	Problems     []string
}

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

const gossipTestPort = "7946"

func block(protocol string) []string {
	return []string{"iptables", "-w", "-A", "INPUT", "-p", protocol, "--dport", gossipTestPort, "-j", "DROP"}
}

var pathCases = []pathCase{
	{name: "none", only: -1, converges: true},
	{
		name: "UDP closed, TCP open", fault: [][]string{block("udp")}, only: -1, converges: true,
		told: "UDP is blocked in both directions",
	},
	{name: "UDP closed towards the newcomer", fault: [][]string{block("udp")}, only: 1, converges: true, told: "UDP"},
	{name: "UDP closed from the newcomer", fault: [][]string{block("udp")}, only: 0, converges: true, told: "UDP"},
	{name: "TCP closed, UDP open", fault: [][]string{block("tcp")}, only: -1, told: "joining needs TCP"},
	{name: "TCP closed towards the newcomer", fault: [][]string{block("tcp")}, only: 1, converges: true, told: "TCP"},
	{name: "segments above 1,280 bytes vanish", fault: [][]string{
		{"ip", "link", "set", "eth0", "gso_max_segs", "1"},
		{"iptables", "-w", "-A", "INPUT", "-p", "tcp", "-m", "length", "--length", "1281:65535", "-j", "DROP"},
	}, only: -1, converges: true},
	{name: "a wrong gossip.advertise", only: -1, advertise: "10.77.0.99:7946", told: "10.77.0.99:7946"},
	{name: "the newcomer has only IPv6, the others IPv4", only: 1, bind: ":" + gossipTestPort, fault: [][]string{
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
// understates its staleness, and reports which traffic is blocked. docs/troubleshooting.md summarises the cases.
func TestPaths(t *testing.T) {
	if why := netfault.Missing(); why != "" {
		t.Skip(why)
	}
	if !*paths {
		t.Skip("takes minutes: -faults.paths")
	}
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
				if out, err := n.Command(host, f...).CombinedOutput(); err != nil {
					t.Fatalf("%v: %v: %s", f, err, out)
				}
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
	c.truthful(t, holder, joiner)
}

// gossipAt is where a node listens by default.
func (n *network) gossipAt(host int) string { return n.Address(host) + ":" + gossipTestPort }

// startNode starts a node in a host. Unless c sets them, the node gets a new data directory and the host's name. end
// kills the node.
func (n *network) startNode(host int, c nodeConfig) (end func()) {
	n.t.Helper()
	c.Name, c.Dir = cmp.Or(c.Name, fmt.Sprint("n", host)), cmp.Or(c.Dir, filepath.Join(n.t.TempDir(), "data"))
	config, err := json.Marshal(c)
	if err != nil {
		n.t.Fatal(err)
	}
	return n.startSelf(host, "FAULTS_NODE="+string(config))
}

// startSelf runs this program inside a host.
func (n *network) startSelf(host int, env string) (end func()) {
	n.t.Helper()
	cmd := n.Command(host, os.Args[0])
	cmd.Env = append(os.Environ(), env)
	cmd.Stderr = os.Stderr
	if err := cmd.Start(); err != nil {
		n.t.Fatal(err)
	}
	end = sync.OnceFunc(func() { _ = cmd.Process.Kill(); _ = cmd.Wait() })
	n.t.Cleanup(end)
	return end
}

// truthful revokes for a while, and checks that the joining node never understates its staleness.
func (c pathCase) truthful(t *testing.T, holder, joiner pathNode) {
	for i := range 5 {
		id := fmt.Sprint("new-", i)
		holder.get("/revoke?id=" + id)
		revoked := time.Now()
		within(5*time.Second, func() bool {
			stated := joiner.state().Known
			return joiner.truthful(t, id, revoked) || !stated && !c.converges
		})
	}
}

func patient(t *testing.T, what string, ok func() bool) {
	t.Helper()
	if !within(30*time.Second, ok) {
		t.Fatalf("not within 30 s: %s", what)
	}
}

// within polls until done, and reports whether that was within d.
func within(d time.Duration, done func() bool) bool {
	end := time.After(d)
	poll := time.NewTicker(20 * time.Millisecond)
	defer poll.Stop()
	for !done() {
		select {
		case <-poll.C:
		case <-end:
			return false
		}
	}
	return true
}

// pathNode asks a node inside its host.
type pathNode struct{ client *http.Client }

func pathClient(n *network, host int) pathNode {
	return pathNode{&http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{
		DialContext: func(ctx context.Context, _, addr string) (net.Conn, error) { return n.Dial(ctx, host, addr) },
	}}}
}

func (p pathNode) get(path string) string {
	r, err := p.client.Get("http://" + httpAddr + path)
	if err != nil {
		return ""
	}
	defer r.Body.Close()
	var b strings.Builder
	buf := make([]byte, 4096)
	for {
		k, err := r.Body.Read(buf)
		b.Write(buf[:k])
		if err != nil {
			return b.String()
		}
	}
}

func (p pathNode) state() (s state) {
	_ = json.Unmarshal([]byte(p.get("/state")), &s)
	return s
}
