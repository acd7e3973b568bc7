package cluster

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"rescind"
	"rescind/gossip"
	"rescind/internal/testing/fixtures"
)

// usedStore is a store that has served users, and a replica in memory that has started after the store stopped.
type usedStore struct {
	replica *Node
	session rescind.Token // This token is older than the replica's list.
}

func newUsedStore(t *testing.T, cfg Config) usedStore {
	t.Helper()
	n := startNode(t, cfg)
	fixtures.Eventually(t, "ready", n.life.isReady)
	new(history).logOut(t, n, "at the store")
	session := tokenOf("honest")
	n.Close()

	replica := openReplica(t, Config{Name: "replica", Gossip: joining()})
	new(history).logOut(t, replica, "at the replica")
	return usedStore{replica: replica, session: session}
}

func awaitRefusal(t *testing.T, n *Node) {
	t.Helper()
	fixtures.Eventually(t, "the refusal", func() bool { return Has(n.Status().Reasons, ReasonOtherStore) })
}

func TestUsedStoreKeepsItsSessionsWhenTheMembersInMemoryStop(t *testing.T) {
	eachStore(t, func(t *testing.T, member func(string, ...string) Config) {
		s := newUsedStore(t, member("a"))
		cfg := member("a", s.replica.GossipAddr())
		cfg.JoinTimeout = 15 * time.Second // The node must not give up before it meets the replica.
		a := startNode(t, cfg)
		staysUnready(t, "other services, stop them, and make them followers", a)

		s.replica.Close()
		fixtures.Eventually(t, "ready", a.life.isReady)
		wantVerdict(t, a, s.session, rescind.Valid)
		wantVerdict(t, a, tokenOf("at the store"), rescind.Revoked)
		wantVerdict(t, a, tokenOf("at the replica"), rescind.Revoked)
	})
}

func TestUsedStoreTakesALaterStartTimeByCommand(t *testing.T) {
	eachStore(t, func(t *testing.T, member func(string, ...string) Config) {
		s := newUsedStore(t, member("a"))
		cfg := patient(member("a", s.replica.GossipAddr()))
		cfg.Issuers = []string{"first", "second"}
		a := startNode(t, cfg)
		awaitRefusal(t, a)
		revoke := func(issuer string, before time.Time) {
			key := rescind.Key{Scope: rescind.ScopeIss, Issuer: issuer, ID: issuer}
			_, err := a.Revoke(t.Context(), rescind.Revocation{Key: key, IssuedBefore: before}, rescind.AckLocal)
			if err != nil {
				t.Fatal(err)
			}
		}

		cutoff := s.replica.ListStart().Add(-time.Millisecond)
		revoke("second", cutoff.Add(2*time.Second)) // This has another cause, and says nothing about the first issuer.
		staysUnready(t, "--iss first --issued-before "+cutoff.UTC().Format(time.RFC3339Nano), a)

		revoke("first", cutoff)
		fixtures.Eventually(t, "ready", a.life.isReady)
		wantVerdict(t, a, s.session, rescind.Predated)
	})
}

func TestUsedStoreWithoutIssuersTakesALaterStartTimeFromABackup(t *testing.T) {
	eachStore(t, func(t *testing.T, member func(string, ...string) Config) {
		s := newUsedStore(t, member("a"))
		a := startNode(t, patient(member("a", s.replica.GossipAddr())))
		awaitRefusal(t, a)

		var backup bytes.Buffer
		if _, err := s.replica.Backup(t.Context(), &backup); err != nil {
			t.Fatal(err)
		}
		if _, err := a.Restore(t.Context(), bytes.NewReader(backup.Bytes())); err != nil {
			t.Fatal(err)
		}
		fixtures.Eventually(t, "ready", a.life.isReady)
		wantVerdict(t, a, s.session, rescind.Predated)
	})
}

func TestRunningStoreWarnsOfALaterStartTime(t *testing.T) {
	eachStore(t, func(t *testing.T, member func(string, ...string) Config) {
		s := newUsedStore(t, member("a"))
		a := startNode(t, member("a"))
		fixtures.Eventually(t, "ready", a.life.isReady)
		if err := a.network.memberlist.Contact(t.Context(), s.replica.GossipAddr()); err != nil {
			t.Fatal(err)
		}
		awaitRefusal(t, a)
		(&rig{t: t, nodes: []*Node{a}}).refused("at the replica")

		added := startNode(t, patient(member("added", a.GossipAddr(), s.replica.GossipAddr())))
		awaitRefusal(t, added)
		wantVerdict(t, a, s.session, rescind.Valid)
	})
}

// The first disk has taken the start time. The second one meets it, but copies the list from the replica.
func TestNewDiskTakesTheStartTimeThatAnotherNewDiskHasTaken(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		replica := openReplica(t, Config{Name: "replica", Gossip: joining()})
		h := makeHistory(t, replica)
		time.Sleep(time.Minute) // The list's start time is now final.
		member := diskMembers(t)
		began := time.Now()
		first := startNode(t, patient(member("first", replica.GossipAddr())))
		h.check(t, first)

		// A deaf node sends heartbeats, but no snapshot.
		setDeaf := func(n *Node, isDeaf bool) { withVirtualNet(func() { virtualGossipOf(n).isDeaf = isDeaf }) }
		setDeaf(first, true)
		setDeaf(replica, true)
		var warnings warningLog
		cfg := patient(member("second", replica.GossipAddr()))
		cfg.Logger = warnings.logger()
		second := startNode(t, cfg)
		fixtures.Eventually(t, "the second disk knows that the first one serves", func() bool {
			return slices.ContainsFunc(second.state.members(), func(m gossip.Member) bool { return m.Synced && !m.InMemory })
		})
		if replica.replica.StoredStart() != 0 {
			t.Fatal("the replica's snapshot would include the stored start time")
		}
		setDeaf(replica, false)
		fixtures.Eventually(t, "the copy", func() bool { return second.set.Len() > 0 })
		setDeaf(first, false)

		h.check(t, second)
		wantQuickTakeover(t, began, &warnings)
	})
}

func wantQuickTakeover(t *testing.T, began time.Time, warnings *warningLog) {
	t.Helper()
	if took := time.Since(began); took > 3*time.Second {
		t.Errorf("both members are ready after %v, want at most 3 s", took)
	}
	if logged := warnings.take(); strings.Contains(logged, "already in use") {
		t.Errorf("a new store counts as used:\n%s", logged)
	}
}

// A new disk must not take a start time that the members whom it joins would then copy from it.
func TestJoinedStoresLimitTheStartTime(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		n := openReplica(t, Config{})
		start := rescind.MillisOf(time.Now())
		for name, c := range map[string]struct {
			isUsed      bool
			announced   []rescind.Millis
			wantRefusal bool
		}{
			"alone":                            {},
			"beside a store with that time":    {announced: []rescind.Millis{start}},
			"beside one with an earlier time":  {announced: []rescind.Millis{start - 1}, wantRefusal: true},
			"beside one that never had a time": {announced: []rescind.Millis{gossip.Always}, wantRefusal: true},
			"beside one that refuses the time": {announced: []rescind.Millis{0, start}, wantRefusal: true},
			"with a used disk":                 {isUsed: true, announced: []rescind.Millis{start}, wantRefusal: true},
		} {
			gate := startGate{cfg: n.cfg, set: n.set, replica: n.replica}
			if c.isUsed {
				gate.markInUse(gossip.Always)
			}
			for _, announced := range c.announced {
				gate.observe([]gossip.Member{{Alive: true, Synced: true, ListStart: announced}})
			}
			if isRefused := len(gate.startRecords(start)) == 0; isRefused != c.wantRefusal {
				t.Errorf("%s: the start time is refused: %t, want %t", name, isRefused, c.wantRefusal)
			}
		}
	})
}

func TestLogoutAtAStoreWaitsForMembersInMemory(t *testing.T) {
	t.Parallel()
	for store, start := range map[string]func(*testing.T) *Node{
		"disk": func(t *testing.T) *Node { return startNode(t, diskMembers(t)("a")) },
		"database": func(t *testing.T) *Node {
			seedsItself := func(c *Config) {
				address := freeAddr(t)
				c.Gossip = &Gossip{Bind: address, Join: []string{address}}
			}
			return newDatabaseRig(t, 0).add(seedsItself)
		},
	} {
		runInVirtualTime(t, store, func(t *testing.T) {
			a := start(t)
			fixtures.Eventually(t, "ready", a.life.isReady)
			replica := openReplica(t, Config{Name: "replica", Key: a.cfg.Key, Gossip: joining(a.GossipAddr())})
			fixtures.Eventually(t, "the store knows the replica", func() bool {
				return slices.ContainsFunc(a.state.members(), func(m gossip.Member) bool { return m.Synced })
			})

			r := &rig{t: t, nodes: []*Node{a, replica}}
			for i := range 20 {
				if receipt := r.revoke(0, fmt.Sprint(i), rescind.AckDefault); len(receipt.Missing) > 0 {
					t.Fatalf("the logout did not wait for %v", receipt.Missing)
				}
				wantVerdict(t, replica, tokenOf(fmt.Sprint(i)), rescind.Revoked)
			}

			cutOff(replica, true)
			began := time.Now()
			receipt := r.revoke(0, "cut off", rescind.AckDefault)
			if took := time.Since(began); took < gossip.UrgentFor || !slices.Equal(receipt.Missing, []string{"replica"}) {
				t.Errorf("with the replica cut off, a logout took %v and lists %v as missing", took, receipt.Missing)
			}
		})
	}
}
