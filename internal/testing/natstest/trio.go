// Package natstest runs clusters of real NATS servers inside a test process. The test can cut the links between them.
package natstest

import (
	"fmt"
	"net"
	"net/url"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"go.uber.org/goleak"

	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/netfault"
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
			ServerName: fmt.Sprint("s", i), Host: "127.0.0.1", Port: server.RANDOM_PORT,
			// The addresses that the servers advertise to each other are unreachable, so all traffic passes through a
			// wire.
			Cluster: server.ClusterOpts{
				Name: "trio", Host: "127.0.0.1", Port: server.RANDOM_PORT, Advertise: "127.0.0.1:1",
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
	return c
}

// Start starts server i, again at the ports that it had.
func (c *Trio) Start(i int) {
	c.t.Helper()
	o := c.options[i]
	var s *server.Server
	fixtures.Eventually(c.t, "the server's ports", func() bool {
		var err error
		if s, err = server.NewServer(o.Clone()); err != nil {
			c.t.Fatal(err)
		}
		s.Start()
		if s.ReadyForConnections(5 * time.Second) {
			return true
		}
		s.Shutdown()
		s.WaitForShutdown()
		return false
	})
	c.Servers[i] = s
	o.Port = s.Addr().(*net.TCPAddr).Port
	o.Cluster.Port = s.ClusterAddr().Port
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
