package cluster

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"rescind"
	"rescind/internal/testing/fixtures"
)

// history is what a list in memory knows, and what must survive every change of the store.
type history struct {
	start     rescind.Millis
	loggedOut []string
}

// makeHistory logs a token out and suspends a user at n.
func makeHistory(t *testing.T, n *Node) *history {
	t.Helper()
	h := &history{start: rescind.MillisOf(n.ListStart())}
	h.logOut(t, n, "logged out")
	if _, err := n.Suspend(t.Context(), rescind.Suspension{Issuer: iss, Subject: "banned"}, rescind.AckLocal); err != nil {
		t.Fatal(err)
	}
	return h
}

func (h *history) logOut(t *testing.T, n *Node, id string) {
	t.Helper()
	(&rig{t: t, nodes: []*Node{n}}).revoke(0, id, rescind.AckAll)
	h.loggedOut = append(h.loggedOut, id)
}

// check waits until n is ready, and from then on allows it no wrong answer.
func (h *history) check(t *testing.T, n *Node) {
	t.Helper()
	fixtures.Eventually(t, n.cfg.Name+" is ready", n.life.isReady)
	for _, id := range h.loggedOut {
		wantVerdict(t, n, tokenOf(id), rescind.Revoked)
	}
	later := h.start.Add(time.Hour)
	wantVerdict(t, n, rescind.Token{Issuer: iss, ID: "suspended", Subject: "banned", IssuedAt: later}, rescind.Revoked)
	older := rescind.Token{Issuer: "any issuer", ID: "older", IssuedAt: h.start - 1}
	verdict := n.Check(older)
	if n.InMemory() && verdict == rescind.Unknown { // A peer's last heartbeat may still announce an earlier start time.
		fixtures.Poll(func() bool { verdict = n.Check(older); return verdict != rescind.Unknown })
	}
	if verdict != rescind.Predated {
		t.Errorf("%s gives an older token the verdict %v, want predated", n.cfg.Name, verdict)
	}
	wantVerdict(t, n, rescind.Token{Issuer: iss, ID: "good", IssuedAt: h.start}, rescind.Valid)
}

func startNode(t *testing.T, cfg Config) *Node {
	t.Helper()
	cfg.Logger = cmp.Or(cfg.Logger, quiet)
	n, err := testStart(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { n.Close() })
	return n
}

func TestBackupCarriesTheStartTime(t *testing.T) { inVirtualTime(t, testBackupCarriesTheStartTime) }

func testBackupCarriesTheStartTime(t *testing.T) {
	old := openReplica(t, Config{Issuers: []string{iss}})
	h := makeHistory(t, old)
	var backup bytes.Buffer
	if _, err := old.Backup(t.Context(), &backup); err != nil {
		t.Fatal(err)
	}
	disk := Config{Name: "disk", DataDir: t.TempDir(), EmptyUntil: fixtures.EmptyUntil()}
	for _, cfg := range []Config{disk, {Name: "memory", Memory: &Memory{EmptyUntil: time.Now().Add(time.Hour)}}} {
		n := startNode(t, cfg)
		fixtures.Eventually(t, "ready", n.life.isReady)
		if _, err := n.Restore(t.Context(), bytes.NewReader(backup.Bytes())); err != nil {
			t.Fatal(err)
		}
		h.check(t, n)
		// Readers of the feed need an ordinary revocation.
		wantVerdict(t, n, rescind.Token{Issuer: iss, ID: "older", IssuedAt: h.start - 1}, rescind.Revoked)
		n.Close()
	}
	h.check(t, startNode(t, disk))
}

// storeTest gets a function that configures a member with a store, which joins the given seeds.
type storeTest = func(t *testing.T, member func(name string, seeds ...string) Config)

// eachStore runs test in virtual time, with disks and with JetStream. t must not be parallel.
func eachStore(t *testing.T, test storeTest) {
	runInVirtualTime(t, "disk", func(t *testing.T) { test(t, diskMembers(t)) })
	t.Run("jetstream", func(t *testing.T) {
		inVirtualTimeWithNATS(t, func(t *testing.T) { test(t, jetStreamMembers(t)) })
	})
}

func storeMember(name string, seeds []string) Config {
	return Config{Name: name, Gossip: joining(seeds...), JoinTimeout: 100 * time.Millisecond}
}

func diskMembers(t *testing.T) func(string, ...string) Config {
	dir := t.TempDir()
	return func(name string, seeds ...string) Config {
		cfg := storeMember(name, seeds)
		cfg.DataDir = filepath.Join(dir, name)
		return cfg
	}
}

func jetStreamMembers(t *testing.T) func(string, ...string) Config {
	server := startJetStream(t, freeAddr(t), t.TempDir())
	return func(name string, seeds ...string) Config {
		cfg := storeMember(name, seeds)
		cfg.NATS, cfg.SharedLog = &NATS{URL: server.ClientURL()}, &SharedLog{}
		return cfg
	}
}

func joining(seeds ...string) *Gossip { return &Gossip{Bind: "127.0.0.1:0", Join: seeds} }

func patient(cfg Config) Config {
	cfg.JoinTimeout = time.Hour
	return cfg
}

// staysUnready waits until the nodes give a reason with the text, and then watches them for longer than a cold start.
func staysUnready(t *testing.T, text string, nodes ...*Node) {
	t.Helper()
	for _, n := range nodes {
		if !fixtures.Poll(func() bool { return strings.Contains(fmt.Sprint(n.Status().Reasons), text) }) {
			t.Fatalf("%s has the reasons %v, want %q", n.cfg.Name, n.Status().Reasons, text)
		}
	}
	throughout(t, logSettleTime+time.Second, func() {
		for _, n := range nodes {
			if n.life.hasBeenReady() {
				t.Fatalf("%s became ready", n.cfg.Name)
			}
		}
	})
}

func TestStoreTakesTheListOverAndGivesItBack(t *testing.T) {
	eachStore(t, func(t *testing.T, member func(string, ...string) Config) {
		replica := openReplica(t, Config{Name: "replica", Gossip: joining()})
		h := makeHistory(t, replica)
		// No version vector mentions the logouts of a replica that stopped long ago.
		record, _ := replica.replica.Record(logoutOf("long ago"), rescind.AckLocal, time.Now())
		replica.records.merge(record)
		h.loggedOut = append(h.loggedOut, "long ago")

		a := startNode(t, patient(member("a", replica.GossipAddr())))
		b := startNode(t, patient(member("b", replica.GossipAddr(), a.GossipAddr())))
		h.check(t, a)
		h.check(t, b)
		b.Close()
		h.logOut(t, replica, "at the replica")
		h.logOut(t, a, "at the member")
		(&rig{t: t, nodes: []*Node{replica, a}}).refused("at the member")
		(&rig{t: t, nodes: []*Node{replica, a}}).refused("at the replica")
		replica.Close()
		a.Close()

		a = startNode(t, member("a"))
		h.check(t, a)
		c := startNode(t, patient(member("c", a.GossipAddr())))
		h.check(t, c)
		h.check(t, startReplica(t, Config{Name: "rolled back", Gossip: joining(c.GossipAddr())}))
	})
}

// After a restart, the only member with a disk serves without a peer. A rollback must still be able to copy its list.
func TestRollbackFromARestartedStore(t *testing.T) {
	eachStore(t, func(t *testing.T, member func(string, ...string) Config) {
		replica := openReplica(t, Config{Name: "replica", Gossip: joining()})
		h := makeHistory(t, replica)
		a := startNode(t, patient(member("a", replica.GossipAddr())))
		h.check(t, a)
		replica.Close()
		a.Close()
		a = startNode(t, member("a"))
		h.check(t, a)
		h.check(t, startReplica(t, Config{Name: "rolled back", Gossip: joining(a.GossipAddr())}))
	})
}

func TestStoreThatMissedTheReplicasTakesTheirStartTime(t *testing.T) {
	eachStore(t, func(t *testing.T, member func(string, ...string) Config) {
		replica := openReplica(t, Config{Name: "replica", Gossip: joining()})
		h := makeHistory(t, replica)

		// On JetStream, the bridge meets this member too, and would share its mistake if it had already caught up. With
		// ServeStale, the member is ready before that.
		early := member("a")
		early.ServeStale = true
		a := startNode(t, early)
		fixtures.Eventually(t, "ready", a.life.isReady)
		h.check(t, startNode(t, patient(member("bridge", replica.GossipAddr()))))
		startNode(t, member("second bridge", replica.GossipAddr(), a.GossipAddr()))
		fixtures.Eventually(t, "the start time", func() bool { return a.ListStart().Equal(h.start.Time()) })
		(&rig{t: t, nodes: []*Node{a}}).refused("logged out")
		h.check(t, replica)
	})
}

func TestReplicaThatMissedTheStoreLogsNobodyOut(t *testing.T) {
	eachStore(t, func(t *testing.T, member func(string, ...string) Config) {
		a := startNode(t, member("a"))
		fixtures.Eventually(t, "ready", a.life.isReady)
		good, bridge := tokenOf("good"), freeAddr(t)
		late := openReplica(t, Config{Name: "late", Gossip: joining(bridge)})
		if _, err := late.Backup(t.Context(), io.Discard); !errors.Is(err, rescind.ErrNotReady) {
			t.Errorf("the backup of a provisional list: %v, want ErrNotReady", err)
		}
		cfg := patient(member("bridge", a.GossipAddr()))
		cfg.Gossip.Bind = bridge
		for _, n := range []*Node{startNode(t, cfg), late, a} {
			fixtures.Eventually(t, "the token passes", func() bool { return n.Check(good) == rescind.Valid })
		}
	})
}

func TestNewStoreWaitsForASettledList(t *testing.T) {
	eachStore(t, func(t *testing.T, member func(string, ...string) Config) {
		provisional := openReplica(t, Config{Name: "provisional", Gossip: joining(freeAddr(t))})
		a := startNode(t, patient(member("a", provisional.GossipAddr())))
		b := startNode(t, patient(member("b", provisional.GossipAddr(), a.GossipAddr())))
		staysUnready(t, "provisional", a, b)
		provisional.Close()
		staysUnready(t, "start one replica in memory", a, b)
		h := makeHistory(t, openReplica(t, Config{Name: "replica", Gossip: joining(a.GossipAddr())}))
		fixtures.Eventually(t, "ready", a.life.isReady)
		wantVerdict(t, a, rescind.Token{Issuer: iss, ID: "older", IssuedAt: h.start - 1}, rescind.Predated)
	})
}

func TestNewStoresWaitWhileASeedFails(t *testing.T) {
	eachStore(t, func(t *testing.T, member func(string, ...string) Config) {
		silent, closeSeed := silentSeed(t)
		a := startNode(t, member("a", silent))
		b := startNode(t, member("b", silent, a.GossipAddr()))
		staysUnready(t, "may be running: "+silent, a, b)
		closeSeed()
		fixtures.Eventually(t, "ready", func() bool { return a.life.isReady() && b.life.isReady() })
	})
}

func TestNamedMembersNameTheOrderThatWorks(t *testing.T) {
	t.Parallel()
	eachMode(t, func(t *testing.T, gossip, nats bool) {
		r := newReplicas(t, 1, gossip, nats)
		h := makeHistory(t, r.nodes[0])
		for _, name := range []string{"a", "b", "c"} {
			cfg := Config{Name: name, DataDir: t.TempDir(), Gossip: r.cfgs[0].Gossip, NATS: r.cfgs[0].NATS, Logger: quiet}
			r.cfgs, r.nodes = append(r.cfgs, cfg), append(r.nodes, nil)
		}
		restart := func(members ...string) {
			for i := 1; i <= 3 && r.nodes[i] != nil; i++ {
				r.stop(i)
			}
			for i := 1; i <= 3; i++ {
				r.cfgs[i].Members = members
				r.start(i)
			}
		}
		restart("a", "b", "c")
		staysUnready(t, "first run the members without", r.nodes[1:]...)
		restart()
		h.check(t, r.nodes[1])
		h.check(t, r.nodes[2])
		h.check(t, r.nodes[3])
		r.stop(0)
		restart("a", "b", "c")
		h.check(t, r.nodes[1])
	})
}

func TestMemoryIsNoDisk(t *testing.T) { inVirtualTime(t, testMemoryIsNoDisk) }

func testMemoryIsNoDisk(t *testing.T) {
	replica := openReplica(t, Config{Name: "replica", Gossip: joining()})
	a := startNode(t, Config{Name: "a", DataDir: t.TempDir(), Gossip: joining(replica.GossipAddr())})
	fixtures.Eventually(t, "ready", a.life.isReady)
	r := &rig{t: t, nodes: []*Node{a}}
	r.revoke(0, "x", rescind.AckAll)
	fixtures.Eventually(t, "the replica's acknowledgement", func() bool {
		receipt, err := revokeImpatiently(t, a, "x", 1)
		if !errors.Is(err, rescind.ErrUnconfirmed) {
			t.Fatalf("ack=1 with one disk: %v, want ErrUnconfirmed", err)
		}
		return len(receipt.Acknowledged) == 1
	})
	b := startNode(t, Config{Name: "b", DataDir: t.TempDir(), Gossip: joining(a.GossipAddr())})
	fixtures.Eventually(t, "ready", func() bool { return b.life.isReady() && len(a.state.ackMembers()) == 2 })
	r.revoke(0, "y", 1)
	(&rig{t: t, nodes: []*Node{b}}).kill(0)
	throughout(t, 200*time.Millisecond, func() {
		if _, err := revokeImpatiently(t, a, "z", rescind.AckMajority); !errors.Is(err, rescind.ErrUnconfirmed) {
			t.Fatalf("ack=majority with one disk of two: %v, want ErrUnconfirmed", err)
		}
	})
}

func TestReplicasWaitForTheStore(t *testing.T) { inVirtualTimeWithNATS(t, testReplicasWaitForTheStore) }

func testReplicasWaitForTheStore(t *testing.T) {
	r := newLogRig(t, 1, func(c *Config) { c.Gossip, c.JoinTimeout = joining(), time.Millisecond })
	replica := openReplica(t, Config{Name: "replica", Gossip: joining(r.nodes[0].GossipAddr())})
	r.nodes = append(r.nodes, replica, openReplica(t, Config{Name: "other", Gossip: joining(replica.GossipAddr())}))
	r.revoke(1, "stored", 1)
	r.nats.Shutdown()
	attempt := 0
	fixtures.Eventually(t, "a logout that only the other replica holds is unconfirmed", func() bool {
		attempt++
		ctx, cancel := context.WithTimeout(t.Context(), 500*time.Millisecond)
		defer cancel()
		receipt, err := replica.Revoke(ctx, logoutOf(fmt.Sprint(attempt)), 1)
		return errors.Is(err, rescind.ErrUnconfirmed) && len(receipt.Acknowledged) == 1
	})
}

// The store still lists members that have stopped. They must not hold up a rollback, or the next attempt.
func TestFormerMembersOfAStoreDoNotCount(t *testing.T) {
	eachStore(t, func(t *testing.T, member func(string, ...string) Config) {
		r := &rig{t: t, nodes: []*Node{startNode(t, member("a"))}}
		a := r.nodes[0]
		for i, name := range []string{"b", "c"} {
			r.nodes = append(r.nodes, startNode(t, patient(member(name, a.GossipAddr()))))
			fixtures.Eventually(t, "ready", r.nodes[i+1].life.isReady)
			r.revoke(i+1, name, rescind.AckAll)
		}
		r.kill(1)
		r.kill(2)
		// Until then, a relays their last heartbeats, and they would return to it as present members.
		fixtures.Eventually(t, "both are unreachable", func() bool { return liveMembers(a) == 0 })
		replica := openReplica(t, Config{Name: "replica", Gossip: joining(a.GossipAddr())})
		fixtures.Eventually(t, "a majority", func() bool { return replica.state.latest().Count.Majority })
		a.Close()
		a = startNode(t, patient(member("a", replica.GossipAddr())))
		fixtures.Eventually(t, "a staleness bound", func() bool { return a.Staleness().Known })
	})
}
