//go:build linux

package alerts_test

import (
	"log/slog"
	"net/netip"
	"os"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"rescind"
	"rescind/cluster"
	"rescind/cluster/drivers"
	"rescind/cmd/node/e2e/internal/launch"
	"rescind/gossip"
	"rescind/internal/network/seal"
	"rescind/internal/protocol/identity"
	"rescind/internal/testing/natstest"
	"rescind/internal/testing/netfault"
)

// A node with a disk and a transport needs one of these settings.
var (
	named = object{"cluster.members": []string{"a", "b", "c"}}
	lone  = object{"cluster.members": []string{"a"}}
	open  = object{"checks.on-stale": "serve"}
)

func crash(f *fixture) (fault, fix func()) {
	a, _, c := f.trio(named)
	token := f.token()
	return func() { c.Kill(); a.logOut(token) }, func() { c.start().awaitCheck(token, 401) }
}

func machineLost(f *fixture) (fault, fix func()) {
	a, b, c := f.trio(open)
	return c.Kill, func() {
		f.nodes = []*node{a, b}
		f.writeTargets()
		a.command("members", "forget", "c")
		b.command("members", "forget", "c")
	}
}

func majorityLost(f *fixture) (fault, fix func()) {
	a, b, c := f.trio(named)
	return func() {
		b.Kill()
		c.Kill()
		a.Kill()
		a.start()
	}, func() { b.start(); c.start() }
}

func minorityLeft(f *fixture) (fault, fix func()) {
	_, b, c := f.trio(named)
	return func() { b.Kill(); c.Kill() }, func() { b.start(); c.start() }
}

func clonedDataDir(f *fixture) (fault, fix func()) {
	_, _, c := f.trio(open)
	f.awaitReady()
	c.stop()
	f.must(os.CopyFS(f.path("copy"), os.DirFS(f.path("c"))))
	c.start()
	fault = func() {
		gossips := object{"gossip.bind": launch.FreeAddr(f), "gossip.join": c.settings["gossip.join"]}
		f.add("copy", open).set(gossips).start()
		f.writeTargets()
		f.await("the original to give way", c.HasExited)
	}
	return fault, func() {
		f.await("the original to refuse its folder", c.start().HasExited)
		c.wipe().start()
	}
}

func wrongKey(f *fixture) (fault, fix func()) {
	_, _, c := f.trio(object{"nats.url": f.broker("").url(), "checks.on-stale": "serve"})
	f.rescind("keys", "generate", "--dir", "other")
	fault = func() { c.stop().wipe().set(object{"cluster.key-file": "other/cluster.key"}).start() }
	return fault, func() {
		c.stop().set(object{"cluster.key-file": "cluster.key"})
		f.await("the node to refuse the folder of another key", c.start().HasExited)
		c.wipe().start()
	}
}

// wrongClock embeds the fourth node, since Linux gives no process a wall clock of its own.
func wrongClock(f *fixture) (fault, fix func()) {
	a, _, _ := f.trio(open)
	var ahead atomic.Int64
	var d *cluster.Node
	fault = func() {
		ahead.Store(int64(20 * time.Second))
		var err error
		d, err = cluster.Start(cluster.Config{
			Drivers: drivers.All,
			Name:    "d", Key: f.key(), DataDir: f.path("d"), Logger: slog.New(slog.DiscardHandler), ServeStale: true,
			Gossip: &cluster.Gossip{Bind: "127.0.0.1:0", Join: a.settings["gossip.join"].([]string)},
			Now:    func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) },
		})
		f.must(err)
		f.Cleanup(func() { d.Close() })
	}
	return fault, func() {
		ahead.Store(0)
		f.awaitTrue(`count(abs(rescind_clock_skew_seconds{peer="d"}) < 2) == 3`)
		f.must(d.Close()) // a member that is not scraped raises an alert of its own
	}
}

func halfAnUpgrade(f *fixture) (fault, fix func()) {
	next := build(f.T, "v1.0.1")
	a, b, c := f.trio(named)
	upgrade := func(n *node) {
		n.program = next
		n.stop().start().awaitReady()
	}
	return func() { upgrade(a) }, func() { upgrade(b); upgrade(c) }
}

func (f *fixture) key() []byte {
	key, err := cluster.LoadKey(f.path("cluster.key"))
	f.must(err)
	return key
}

// insider starts a node, and returns what starts and stops a sender that has the cluster's key and
// broadcasts a message so many times a second.
func insider(f *fixture, times int, message func() []byte) (start, stop func()) {
	url := f.broker("").url()
	f.add("a", open).set(object{"nats.url": url}).start()
	ring, err := seal.NewRing("rescind", [][32]byte{seal.DeriveKey(f.key(), "seal")})
	f.must(err)
	conn, err := nats.Connect(url, nats.Timeout(patience))
	f.must(err)
	f.Cleanup(conn.Close)
	var end func()
	return func() {
		end = f.repeat(time.Second, func() {
			plain := message()
			for range times {
				_ = conn.Publish("rescind.rescind.all", ring.Seal(plain)) // if none arrives, no alert fires
			}
		})
	}, func() { end() }
}

// forgedLeave says that a member leaves, and is signed by somebody else.
func forgedLeave() []byte {
	m := gossip.Message{From: 1, Epoch: 1, Clock: rescind.MillisOf(time.Now()), Body: &gossip.Leave{}}
	m.Sign(identity.New())
	return m.Append(nil)
}

func otherProtocol(f *fixture) (fault, fix func()) {
	const version = 200 // the first byte of a message
	return insider(f, 1, func() []byte { return append([]byte{version}, forgedLeave()[1:]...) })
}

func rogue(f *fixture) (fault, fix func()) {
	start, stop := insider(f, 1, forgedLeave)
	a := f.nodes[0]
	b := f.add("b", open).set(object{"nats.url": a.settings["nats.url"]}).start() // A bound needs a peer.
	return start, func() {
		// The key changes before the rogue stops, to show that this locks it out.
		a.stop()
		b.stop()
		for _, step := range []string{"add", "use", "retire"} {
			f.rescind("keys", "cluster", step, "--dir", ".")
		}
		a.start()
		b.start()
		f.awaitFiring("RescindForeignMessages")
		stop()
	}
}

func flood(f *fixture) (fault, fix func()) {
	return insider(f, 50_000, func() []byte {
		ask := &gossip.RangeRequest{Origin: 1, Epoch: 1, From: 1, To: 2}
		return gossip.Message{From: 1, Epoch: 1, Clock: rescind.MillisOf(time.Now()), Body: ask}.Append(nil)
	})
}

// broker is a NATS server with JetStream that keeps its address and its directory.
type broker struct {
	*server.Server
	f    *fixture
	addr string
}

func (f *fixture) broker(token string) *broker {
	b := &broker{f: f, addr: launch.FreeAddr(f)}
	b.start(token)
	f.Cleanup(b.stop)
	return b
}

func (b *broker) url() string { return "nats://" + b.addr }

func (b *broker) start(token string) {
	s, err := server.NewServer(&server.Options{
		Host: "127.0.0.1", Port: int(netip.MustParseAddrPort(b.addr).Port()), Authorization: token,
		JetStream: true, StoreDir: b.f.path("nats"), SyncAlways: true, NoLog: true, NoSigs: true,
	})
	b.f.must(err)
	b.Server = s
	if s.Start(); !s.ReadyForConnections(patience) {
		b.f.Fatal("NATS does not start")
	}
}

func (b *broker) stop() { b.Shutdown(); b.WaitForShutdown() }

var strict = object{"one-time.strict": true, "one-time.dangerously-assume-sync": true}

func natsDown(f *fixture) (fault, fix func()) {
	broker := f.broker("")
	a, token := f.add("a", lone).set(object{"nats.url": broker.url()}).set(strict).start(), f.token()
	return func() {
		broker.stop()
		f.repeat(time.Second, func() { a.consume(token, "strict") })
	}, func() { broker.start("") }
}

func natsTokenChanged(f *fixture) (fault, fix func()) {
	broker := f.broker("first")
	f.write("nats.token", "first")
	f.add("a", lone).set(object{"nats.url": broker.url(), "nats.token-file": "nats.token"}).start()
	return func() { broker.stop(); broker.start("second") }, func() { f.write("nats.token", "second") }
}

func flappingBalancer(f *fixture) (fault, fix func()) {
	broker := f.broker("")
	balancer := natstest.NewLink(f, broker.addr)
	a := f.add("a", lone).set(object{"nats.url": "nats://" + balancer.Addr()}).start()
	fault = func() { f.repeat(2*time.Second, func() { balancer.Break(); balancer.Restore() }) }
	return fault, func() { a.set(object{"nats.url": broker.url()}).restart() }
}

// pair starts two nodes, and returns the only way between them.
func (f *fixture) pair(settings object) (a, b *node, way *netfault.Link) {
	broker := f.broker("")
	way = natstest.NewLink(f, broker.addr)
	a = f.add("a", open).set(settings).set(object{"nats.url": broker.url()}).start()
	b = f.add("b", open).set(settings).set(object{"nats.url": "nats://" + way.Addr()}).start()
	return a, b, way
}

func isolated(f *fixture) (fault, fix func()) {
	_, b, way := f.pair(object{"revocations.isolated": "refuse", "cluster.forget-after": "15s"})
	return func() { way.Break(); b.keepRevoking() }, way.Restore
}

// parentLost also shows that healthy followers raise no alert that is meant for members, or for followers with leases.
func parentLost(f *fixture) (fault, fix func()) {
	feed := launch.FreeAddr(f)
	f.alone(object{"follow.listen": feed})
	way := natstest.NewLink(f, feed)
	for _, name := range []string{"f1", "f2"} {
		n := f.add(name, nil)
		delete(n.settings, "data.dir")
		n.set(object{"cluster.follow": way.Addr()}).start().job = "followers"
	}
	return way.Break, way.Restore
}

func useInAPartition(f *fixture) (fault, fix func()) {
	a, b, way := f.pair(strict)
	useTwice := func(mode string, want int) {
		var token string
		use := func() bool { token = f.token(); return a.consume(token, mode) == 200 }
		f.await("the mode to work", use) // the nodes agree on JetStream at the first strict use
		way.Break()
		defer way.Restore()
		f.await("a first use", use)
		if got := b.consume(token, mode); got != want {
			f.Fatalf("the second use in mode %s gets %d, want %d", mode, got, want)
		}
	}
	return func() { useTwice("available", 200) }, func() { useTwice("strict", 503) }
}

func checksInAPartition(f *fixture) (fault, fix func()) {
	a, b, way := f.pair(object{"checks.version-wait": "5s"})
	return func() {
		way.Break()
		version := f.field(a.revoke(), "version")
		for range 30 { // users, of whom each may have only so many checks waiting
			token := f.token()
			for range 30 {
				f.repeat(5*time.Second, func() { b.as(token, "GET", "/v1/check", "Rescind-Version", version) })
			}
		}
	}, way.Restore
}
