package cluster

import (
	"fmt"
	"net"
	"net/url"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"rescind"
	"rescind/internal/network/delivery"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/natstest"
	"rescind/internal/testing/netfault"
)

// natsOf returns what node i says of its NATS transport.
func (r *rig) natsOf(i int) delivery.Status {
	for _, c := range r.nodes[i].Status().Transports {
		if c.Name == "nats" {
			return c
		}
	}
	r.t.Fatal("no NATS transport")
	return delivery.Status{}
}

// burst revokes n tokens on node i at once and returns their names.
func (r *rig) burst(i, n int, prefix string) (ids []string) {
	r.t.Helper()
	var calls sync.WaitGroup
	for k := range n {
		id := fmt.Sprint(prefix, k)
		ids = append(ids, id)
		calls.Go(func() {
			key := rescind.Key{Scope: rescind.ScopeJTI, Issuer: iss, ID: id}
			if _, err := r.nodes[i].Revoke(r.t.Context(), rescind.Revocation{Key: key}, rescind.AckLocal); err != nil {
				r.t.Errorf("revoke %s: %v", id, err)
			}
		})
	}
	calls.Wait()
	return ids
}

// newWiredRig is a rig over NATS alone in which node 1 reaches the server by a
// wire.
func newWiredRig(t testing.TB, n int, url string, change func(*Config)) (*rig, *netfault.Link) {
	t.Helper()
	wire := natstest.NewLink(t, strings.TrimPrefix(url, "nats://"))
	return newRigWith(t, n, false, false, func(c *Config) {
		c.NATS = &NATS{URL: url}
		if c.Name == "n1" {
			c.NATS.URL = "nats://" + wire.Addr()
		}
		change(c)
	}), wire
}

// TestNATSPendingLimitOfOne: a subscriber that may let one message wait drops
// most of a burst. That is counted and repaired.
func TestNATSPendingLimitOfOne(t *testing.T) {
	t.Parallel()
	r := newRigWith(t, 2, false, true, func(c *Config) {
		if c.Name == "n1" {
			c.NATS.MaxPending = 1
		}
	})
	var ids []string
	fixtures.Eventually(t, "a message is dropped", func() bool {
		ids = append(ids, r.burst(0, 500, fmt.Sprint("b", len(ids), "-"))...)
		return r.natsOf(1).Overrun > 0
	})
	for _, id := range ids {
		r.refused(id)
	}
	fixtures.Eventually(t, "a connection after the drops", func() bool { return r.natsOf(1).Connected })
}

// cloggableConn is a connection whose reads block once isClogged is set. They go on when unclogged is closed.
type cloggableConn struct {
	net.Conn
	isClogged *atomic.Bool
	unclogged <-chan struct{}
}

func (c cloggableConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if c.isClogged.Load() {
		<-c.unclogged
	}
	return n, err
}

// TestNATSWriteDeadline: the server cuts a subscriber that does not read. What it
// was not sent is repaired.
func TestNATSWriteDeadline(t *testing.T) { inVirtualTimeWithNATS(t, testNATSWriteDeadline) }

func testNATSWriteDeadline(t *testing.T) {
	s := startInProcess(t, freeAddr(t), server.Options{WriteDeadline: 100 * time.Millisecond})
	var isClogged atomic.Bool
	unclogged := make(chan struct{})
	cloggableURL := routeNATS(freeAddr(t), func() (net.Conn, error) {
		conn, err := s.InProcessConn()
		return cloggableConn{Conn: conn, isClogged: &isClogged, unclogged: unclogged}, err
	})
	r := newRigWith(t, 3, false, false, func(c *Config) {
		c.NATS = &NATS{URL: s.ClientURL()}
		if c.Name == "n1" {
			c.NATS.URL = cloggableURL
		}
	})
	noise := must(nats.Connect(s.ClientURL(), nats.SetCustomDialer(virtualDialer{})))
	defer noise.Close()

	isClogged.Store(true)
	unclog := sync.OnceFunc(func() { close(unclogged) })
	defer unclog()
	subject, block := "rescind.rescind.all", make([]byte, 256<<10)
	fixtures.Eventually(t, "the server cuts it", func() bool {
		if err := noise.Publish(subject, block); err != nil {
			t.Fatal(err)
		}
		return s.NumSlowConsumers() > 0
	})
	ids := r.burst(0, 100, "after-the-cut-")
	if r.nodes[1].Check(tokenOf(ids[99])) == rescind.Revoked {
		t.Error("the clogged node has received it: nothing was lost")
	}
	unclog()
	for _, id := range ids {
		r.refused(id)
	}
	if s := r.natsOf(1); s.Reconnects == 0 {
		t.Errorf("it was not cut: %+v", s)
	}
}

// Pings detect within seconds a link that drops everything without a reset. The node's staleness is correct throughout,
// and the node catches up once it is routed elsewhere.
func TestNATSBlackHole(t *testing.T) {
	t.Parallel()
	r, wire := newWiredRig(t, 3, startNATS(t, freeAddr(t)).ClientURL(), func(*Config) {})
	wire.There.Set(netfault.Drop)
	wire.Back.Set(netfault.Drop)
	began := time.Now()
	ids := r.burst(0, 20, "unheard-")
	acked := time.Now()
	fixtures.Eventually(t, "the node notices", func() bool {
		ago := time.Since(acked) // before the claim, and the check after it: neither helps the other
		if s := r.nodes[1].Staleness(); s.Known && s.Bound < ago && r.nodes[1].Check(tokenOf(ids[0])) != rescind.Revoked {
			t.Errorf("it claims to be at most %v behind and lacks what was acknowledged %v before", s.Bound, ago)
		}
		return !r.natsOf(1).Connected
	})
	t.Logf("noticed after %v", time.Since(began))
	wire.Break() // bytes are missing from its connections
	wire.Restore()
	for _, id := range ids {
		r.refused(id)
	}
}

// realServer starts a NATS server on loopback that ends with the test.
func realServer(t *testing.T, o *server.Options) *server.Server {
	t.Helper()
	o.Host, o.Port, o.NoLog, o.NoSigs = "127.0.0.1", server.RANDOM_PORT, true, true
	s, err := server.NewServer(o)
	if err != nil {
		t.Fatal(err)
	}
	s.Start()
	t.Cleanup(func() { s.Shutdown(); s.WaitForShutdown() })
	if !s.ReadyForConnections(deadline) {
		t.Fatal("the NATS server does not start")
	}
	return s
}

// Two nodes are connected to two NATS servers, one a leaf node of the other, and the link between the servers flaps.
// Neither node loses its own server, so only their staleness shows the fault. The staleness is correct, and
// afterwards no record is missing.
func TestLeafNodeFlaps(t *testing.T) {
	t.Parallel()
	o := &server.Options{LeafNode: server.LeafNodeOpts{
		Host: "127.0.0.1", Port: server.RANDOM_PORT,
		NoAdvertise: true, Advertise: "127.0.0.1:1", // only the link leads there
	}}
	hub := realServer(t, o)
	wire := natstest.NewLink(t, fmt.Sprint("127.0.0.1:", o.LeafNode.Port))
	leaf := realServer(t, &server.Options{LeafNode: server.LeafNodeOpts{
		ReconnectInterval: 50 * time.Millisecond,
		Remotes:           []*server.RemoteLeafOpts{{URLs: []*url.URL{{Scheme: "nats-leaf", Host: wire.Addr()}}}},
	}})
	fixtures.Eventually(t, "the leaf node is connected", func() bool { return leaf.NumLeafNodes() == 1 })
	r := newRigWith(t, 2, false, false, func(c *Config) {
		c.NATS = &NATS{URL: map[string]string{"n0": hub.ClientURL(), "n1": leaf.ClientURL()}[c.Name]}
	})
	for round := range 5 {
		wire.Break()
		ids := r.burst(0, 20, fmt.Sprint("flap-", round, "-"))
		acked := time.Now()
		fixtures.Eventually(t, "the node behind the leaf says that it is behind", func() bool {
			ago := time.Since(acked)
			s := r.nodes[1].Staleness()
			if s.Known && s.Bound < ago && r.nodes[1].Check(tokenOf(ids[0])) != rescind.Revoked {
				t.Errorf("it claims to be at most %v behind and lacks what was acknowledged %v before", s.Bound, ago)
			}
			return !s.Known || s.Bound > time.Second
		})
		wire.Restore()
		for _, id := range ids {
			r.refused(id)
		}
	}
}

// A node that reaches its server but no peer, as behind a broken leaf node, keeps its connection.
func TestUnreachablePeersCauseNoReconnect(t *testing.T) {
	inVirtualTimeWithNATS(t, testUnreachablePeersCauseNoReconnect)
}

func testUnreachablePeersCauseNoReconnect(t *testing.T) {
	s := startInProcess(t, freeAddr(t), server.Options{})
	r := newRigWith(t, 2, false, false, func(c *Config) { c.NATS = &NATS{URL: s.ClientURL()} })
	r.kill(0)
	time.Sleep(time.Minute)

	if staleness := r.nodes[1].Staleness(); staleness.Known && staleness.Bound < time.Minute {
		t.Errorf("the node claims to be at most %v behind", staleness.Bound)
	}
	if status := r.natsOf(1); !status.Connected || status.Reconnects != 0 {
		t.Errorf("the node has not kept its connection: %+v", status)
	}
}

// The server accepts messages of at most 64 KB. A joining node still gets 20,000 revocations, and is not ready before
// it has them all.
func TestSmallMaxPayload(t *testing.T) { inVirtualTimeWithNATS(t, testSmallMaxPayload) }

func testSmallMaxPayload(t *testing.T) {
	const live = 20_000
	s := startInProcess(t, freeAddr(t), server.Options{MaxPayload: 64 << 10})
	r := &rig{t: t, dir: t.TempDir(), nodes: make([]*Node, 2)}
	for i := range r.nodes {
		r.cfgs = append(r.cfgs, Config{
			Name: fmt.Sprint("n", i), DataDir: filepath.Join(r.dir, fmt.Sprint(i)), Logger: quiet,
			NATS: &NATS{URL: s.ClientURL()}, Bootstrap: i == 0, JoinTimeout: time.Second,
		})
	}
	first := r.start(0)
	fixtures.Eventually(t, "the first is ready", func() bool { return first.Status().Ready })
	for part := range 10 {
		r.burst(0, live/10, fmt.Sprint("narrow-", part, "-"))
	}
	if most := r.natsOf(0).Largest; most != 64<<10 {
		t.Errorf("the server takes %d bytes, says the transport", most)
	}
	second := r.start(1)
	fixtures.Eventually(t, "the joining node is ready", func() bool { return second.Status().Ready })
	if n := second.Status().Total; n != live {
		t.Errorf("it is ready with %d of %d", n, live)
	}
}
