// Package natstest runs clusters of real NATS servers inside a test process. The test can cut the links between them.
package natstest

import (
	"fmt"
	"net/netip"
	"net/url"
	"path/filepath"
	"strings"
	"testing"

	"github.com/nats-io/nats-server/v2/server"
	"go.uber.org/goleak"

	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/netfault"
	"rescind/internal/testing/proc"
)

// Trio is a JetStream cluster of three servers in this process.
type Trio struct {
	t       testing.TB
	Servers [3]*server.Server
	options [3]*server.Options
	wires   [3][3]*netfault.Link // from, to
}

// NewTrio starts three servers that sync, named s0 to s2, which end with the
// test.
func NewTrio(t testing.TB) *Trio {
	t.Helper()
	c := &Trio{t: t}
	for i := range c.wires {
		for j := range c.wires[i] {
			if i != j {
				c.wires[i][j] = NewLink(t, "")
			}
		}
	}
	dir := t.TempDir()
	for i := range c.Servers {
		var routes []*url.URL
		for j, w := range c.wires[i] {
			if j != i {
				routes = append(routes, &url.URL{Scheme: "nats", Host: w.Addr()})
			}
		}
		c.options[i] = &server.Options{
			ServerName: fmt.Sprint("s", i), Host: "127.0.0.1", Port: freePort(t),
			// The addresses that the servers advertise to each other are unreachable, so all traffic passes through a
			// wire.
			Cluster: server.ClusterOpts{
				Name: "trio", Host: "127.0.0.1", Port: freePort(t), Advertise: "127.0.0.1:1",
				NoAdvertise: true, PoolSize: -1,
			},
			Routes:    routes,
			JetStream: true, StoreDir: filepath.Join(dir, fmt.Sprint(i)), SyncAlways: true,
			NoSigs: true, NoLog: true,
		}
		c.Start(i)
	}
	t.Cleanup(func() {
		for i := range c.Servers {
			c.Kill(i)
		}
	})
	fixtures.Eventually(t, "a leader that knows all three", func() bool {
		for _, s := range c.Servers {
			if s.JetStreamIsLeader() {
				return len(s.JetStreamClusterPeers()) == 3
			}
		}
		return false
	})
	c.AwaitHealthy()
	return c
}

// AwaitHealthy waits until any two servers could go on without the third.
//
// Only a server's own health check shows that. A stream's leader calls a replica current when the replica has the Raft
// log, although it may still be fetching the messages of a snapshot. Such a replica cannot stand for election, and
// refuses its vote to a replica with a shorter log.
func (c *Trio) AwaitHealthy() {
	c.t.Helper()
	for _, s := range c.Servers {
		fixtures.Eventually(c.t, s.Name()+" is healthy and has both routes", func() bool {
			return s.NumRoutes() == 2 && s.Healthz(nil).Error == ""
		})
	}
}

// freePort returns a port that no other connection takes while its server is stopped.
func freePort(t testing.TB) int {
	t.Helper()
	addr, err := proc.FreeAddr()
	if err != nil {
		t.Fatal(err)
	}
	return int(netip.MustParseAddrPort(addr).Port())
}

// Start starts server i, again at the ports that it had.
func (c *Trio) Start(i int) {
	c.t.Helper()
	s, err := server.NewServer(c.options[i].Clone())
	if err != nil {
		c.t.Fatal(err)
	}
	c.Servers[i] = s
	s.Start()
	if !s.ReadyForConnections(fixtures.Patience) {
		c.t.Fatalf("%s does not start", s.Name())
	}
	for j := range c.wires {
		if w := c.wires[j][i]; w != nil {
			w.Lead(s.ClusterAddr().String())
		}
	}
}

// Kill stops server i, if it runs.
func (c *Trio) Kill(i int) {
	if s := c.Servers[i]; s != nil {
		s.Shutdown()
		s.WaitForShutdown()
	}
}

// Leftovers are the goroutines that nats-server does not end if it is killed while it makes a store.
var Leftovers = []goleak.Option{
	goleak.IgnoreAnyFunction("github.com/nats-io/nats-server/v2/server.(*fileStore).flushStreamStateLoop"),
	goleak.IgnoreAnyFunction("github.com/nats-io/nats-server/v2/server/ats.Register.func1"),
}

// Isolate parts server i from the others, or joins it to them again.
func (c *Trio) Isolate(i int, cut bool) {
	change := (*netfault.Link).Restore
	if cut {
		change = (*netfault.Link).Break
	}
	for j := range c.wires {
		if j != i {
			change(c.wires[i][j])
			change(c.wires[j][i])
		}
	}
	if cut {
		fixtures.Eventually(c.t, "the server without routes", func() bool { return c.Servers[i].NumRoutes() == 0 })
	}
}

// URLs lists the servers, beginning with number first.
func (c *Trio) URLs(first int) string {
	var all []string
	for i := range c.Servers {
		all = append(all, fmt.Sprintf("nats://127.0.0.1:%d", c.options[(first+i)%3].Port))
	}
	return strings.Join(all, ",")
}
