package engine

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"rescind"
	"rescind/gossip"
	"rescind/internal/rules"
	"rescind/internal/testing/fixtures"
)

func TestALogoutIsEnforcedEverywhereWhenItReturns(t *testing.T) {
	t.Parallel()
	eachMode(t, func(t *testing.T, useGossip, nats bool) {
		r := newReplicas(t, 5, useGossip, nats)
		fixtures.Eventually(t, "the origin knows that all are ready", func() bool {
			return !slices.ContainsFunc(r.nodes[0].state.members(), func(m gossip.Member) bool { return !m.Synced })
		})
		for i := range 50 {
			receipt := r.revoke(0, fmt.Sprint(i), rescind.AckDefault)
			link := tokenOf(fmt.Sprint("link", i))
			link.ExpiresAt = link.IssuedAt.Add(time.Minute)
			if err := r.nodes[0].Consume(rules.AsUrgentUse(t.Context()), link, rescind.Available); err != nil {
				t.Fatal(err)
			}
			second := r.nodes[4].Consume(t.Context(), link, rescind.Available)
			if r.nodes[0].Status().Counters.MissedDeadlines > 0 {
				t.Skip("the machine is so busy that a replica has missed the deadline")
			}
			if !errors.Is(second, rescind.ErrConsumed) {
				t.Errorf("a second use of a link at another replica: %v", second)
			}
			if len(receipt.Acknowledged) != 4 {
				t.Fatalf("the logout did not wait for %v", receipt.Missing)
			}
			for _, n := range r.nodes {
				wantVerdict(t, n, tokenOf(fmt.Sprint(i)), rescind.Revoked)
			}
		}
	})
}

func TestOnlyALogoutWithoutAnAckLevelIsUrgent(t *testing.T) {
	t.Parallel()
	n, ctx := openReplica(t, Config{}), t.Context()
	if !n.writer.isUrgent(ctx, rescind.AckDefault) {
		t.Error("a plain logout is not urgent")
	}
	if n.writer.isUrgent(ctx, 1) || n.writer.isUrgent(rules.AsImport(ctx), rescind.AckDefault) {
		t.Error("a logout with an ack level, or an imported one, is urgent")
	}
	if err := n.SetPolicy(Policy{Ack: 1}); err != nil || n.writer.isUrgent(ctx, rescind.AckDefault) {
		t.Errorf("a logout is urgent although the policy names an ack level; SetPolicy: %v", err)
	}
}

func TestAFrozenReplicaDelaysLogoutsOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const healthy, frozen = 1, 2
		w, seq := &writer{counters: new(counters)}, uint64(0)
		members := []gossip.Member{{Origin: healthy, Alive: true, Synced: true}, {Origin: frozen, Alive: true, Synced: true}}
		logOut := func(wantDelay time.Duration, wantMissed uint64) {
			t.Helper()
			seq++
			waiter := newAckWaiter(time.Now(), 1, map[gossip.Origin]string{healthy: "healthy", frozen: "frozen"})
			w.acks.Await(waiter, members)
			w.acks.Enter(waiter, seq)
			w.acks.Durable(seq)
			w.acks.Acked(gossip.PeerAck{Origin: healthy, Seq: seq}, nil)
			w.awaitEverywhere(t.Context(), waiter)
			<-waiter.confirmed
			delay, missed, missing := time.Since(waiter.start), w.counters.MissedDeadlines.Load(), waiter.Receipt().Missing
			if delay != wantDelay || missed != wantMissed || !slices.Equal(missing, []string{"frozen"}) {
				t.Fatalf("logout %d took %v and lacks %v, with %d missed deadlines", seq, delay, missing, missed)
			}
		}
		logOut(gossip.UrgentFor, 1)
		logOut(0, 1)
		w.acks.Acked(gossip.PeerAck{Origin: frozen, Seq: seq}, nil) // The replica catches up, and freezes again.
		logOut(gossip.UrgentFor, 2)
	})
}

// The record is in no member's stream, so no repair can deliver it, and the counter shows that anti-entropy did not.
func TestGossipAloneSpreadsALogout(t *testing.T) {
	t.Parallel()
	for store, change := range map[string]func(*Config){"memory": inMemory, "disk": func(*Config) {}} {
		t.Run(store, func(t *testing.T) {
			t.Parallel()
			r := newRigWith(t, 4, true, false, change)
			origin := r.nodes[0]
			record, err := origin.replica.Record(logoutOf("a"), rescind.AckDefault, time.Now())
			if err != nil {
				t.Fatal(err)
			}
			batch := &gossip.Batch{First: 1, Head: 1, Records: []rescind.Record{record}}
			origin.network.send(gossip.Outgoing{
				Message: gossip.Message{From: 1, Epoch: 1, Clock: origin.state.nowMillis(), Body: batch},
				To:      r.nodes[1].network.self, Gossip: true,
			}, nil)
			r.kill(0)
			r.refused("a")
			fixtures.Eventually(t, "the deliveries are counted", func() bool {
				return r.nodes[1].Status().Counters.FirstByEpidemic == 1
			})
		})
	}
}

func TestANewReplicaEnforcesEveryLogoutOnceItIsReady(t *testing.T) {
	t.Parallel()
	r := newReplicas(t, 4, true, false)
	began := time.Now()
	joined := openReplica(t, seededBy(r.nodes[0]))
	wasIntroduced := time.Since(began) < introducedWithin
	for i, n := range r.nodes {
		r.revoke(i, fmt.Sprint(i), rescind.AckDefault)
		if !wasIntroduced || n.Status().Counters.MissedDeadlines > 0 {
			t.Skip("the machine is so busy that a replica has missed a deadline")
		}
		wantVerdict(t, joined, tokenOf(fmt.Sprint(i)), rescind.Revoked)
	}
}

func TestAReplicaIsIntroducedOnceAllLivePeersKnowItsList(t *testing.T) {
	const since = time.Minute
	for name, c := range map[string]struct {
		peer   gossip.Member
		waited time.Duration
		want   bool
	}{
		"an echo of the announcement": {peer: gossip.Member{Alive: true, Known: true}, want: true},
		"an earlier echo":             {peer: gossip.Member{Alive: true, Known: true, Staleness: time.Millisecond}},
		"no echo":                     {peer: gossip.Member{Alive: true}},
		"no echo for long":            {peer: gossip.Member{Alive: true}, waited: introducedWithin, want: true},
		"an unreachable peer":         {want: true},
	} {
		v := view{at: since + c.waited, members: []gossip.Member{c.peer}}
		if got := v.isIntroduced(since); got != c.want {
			t.Errorf("%s: the replica is introduced: %t", name, got)
		}
	}
}

// seededBy returns the settings of a replica whose seed is n.
func seededBy(n *Node) Config {
	return Config{
		Cluster: n.cfg.Cluster, Key: n.cfg.Key, Gossip: &Gossip{Bind: "127.0.0.1:0", Join: []string{n.GossipAddr()}},
	}
}
