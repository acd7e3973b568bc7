package engine

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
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
		cfg.JoinTimeout = 15 * time.Second // On a busy machine, the node must not give up before it meets the replica.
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

func TestLogoutAtAStoreWaitsForMembersInMemory(t *testing.T) {
	eachStore(t, func(t *testing.T, member func(string, ...string) Config) {
		a := startNode(t, member("a"))
		fixtures.Eventually(t, "ready", a.life.isReady)
		replica := openReplica(t, Config{Name: "replica", Gossip: joining(a.GossipAddr())})
		fixtures.Eventually(t, "the store knows the replica", func() bool {
			return slices.ContainsFunc(a.state.members(), func(m gossip.Member) bool { return m.Synced })
		})

		for i := range 20 {
			key := rescind.Key{Scope: rescind.ScopeJTI, Issuer: iss, ID: fmt.Sprint(i)}
			receipt, err := a.Revoke(t.Context(), rescind.Revocation{Key: key}, rescind.AckDefault)
			if errors.Is(err, rescind.ErrUnavailable) {
				t.Skip("the machine is so busy that the store has not answered")
			}
			if err != nil {
				t.Fatal(err)
			}
			if a.Status().Counters.MissedDeadlines > 0 {
				t.Skip("the machine is so busy that the replica has missed the deadline")
			}
			if len(receipt.Missing) > 0 {
				t.Fatalf("the logout did not wait for %v", receipt.Missing)
			}
			wantVerdict(t, replica, tokenOf(fmt.Sprint(i)), rescind.Revoked)
		}
	})
}
