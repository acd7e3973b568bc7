package cluster

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"rescind/cluster/internal/disk"
	"rescind/internal/testing/storetest"

	"rescind"
	"rescind/gossip"
	"rescind/internal/base/telemetry"
	"rescind/internal/protocol/nodeapi"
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
			if err := r.nodes[0].Consume(nodeapi.AsUrgentUse(t.Context()), link, rescind.Available); err != nil {
				t.Fatal(err)
			}
			second := r.nodes[4].Consume(t.Context(), link, rescind.Available)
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

// deadlineRig makes logouts in virtual time. Its prompt peer acknowledges each at once, and its other peer never does.
type deadlineRig struct {
	writer
	seq     uint64
	missing []string // This holds the names that all receipts so far have listed as missing.
}

func newDeadlineRig() *deadlineRig {
	state := &nodeState{life: newLifecycle(quiet)}
	state.publish(&view{})
	node := &Node{keyedParts: &keyedParts{startConfig: &startConfig{}}, state: state}
	state.store = new(disk.Open(disk.Config{}, new(storetest.BlankDisk), nodeForStore{node}))
	return &deadlineRig{
		life: state.life, state: state, store: state.store,
		deadlines: missedDeadlines{state: state, counters: new(counters), log: quiet},
	}
}

const promptPeer, otherPeer = 1, 2

// setOther describes the other peer.
func (r *deadlineRig) setOther(m gossip.Member) {
	m.Origin = otherPeer
	m.Name = "other"
	r.acks.SetReplicas([]gossip.Member{{Origin: promptPeer, Alive: true, Synced: true}, m})
}

// logOut returns how long a logout takes. It calls meanwhile before the prompt peer's acknowledgement arrives.
func (r *deadlineRig) logOut(t *testing.T, meanwhile func()) time.Duration {
	r.seq++
	required := requirements{awaits: everyMember | enoughNodes, level: 1, countsListedMembers: true}
	waiter := r.newWaiter(time.Now(), required)
	r.acks.Enter(waiter, r.seq)
	r.acks.Durable(r.seq)

	meanwhile()
	r.acks.Acked(gossip.PeerAck{Origin: promptPeer, Seq: r.seq}, telemetry.NewHistogram(ackWindowBounds))
	if err := r.await(t.Context(), waiter); err != nil {
		t.Fatal(err)
	}
	r.missing = append(r.missing, waiter.Receipt().Missing...)
	return time.Since(waiter.start)
}

func TestWhichReplicasALogoutWaitsFor(t *testing.T) {
	for name, c := range map[string]struct {
		peer        gossip.Member
		wantDelayed int // The peer delays this many of three logouts.
	}{
		"a slow replica":       {peer: gossip.Member{Alive: true, Synced: true}, wantDelayed: 3},
		"an unreachable one":   {peer: gossip.Member{Synced: true}, wantDelayed: 3},
		"one without the list": {peer: gossip.Member{Alive: true, InMemory: true}},
		"a starting disk":      {peer: gossip.Member{Alive: true}, wantDelayed: 3},
		"one that has stopped": {peer: gossip.Member{Synced: true, Left: true}},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := newDeadlineRig()
			r.setOther(c.peer)
			var total time.Duration
			for range 3 {
				total += r.logOut(t, func() {})
			}

			missed := int(r.deadlines.counters.MissedDeadlines.Load())
			if total != time.Duration(c.wantDelayed)*gossip.UrgentFor || missed != c.wantDelayed {
				t.Errorf("%s: three logouts took %v, with %d missed deadlines", name, total, missed)
			}
			if want := slices.Repeat([]string{"other"}, c.wantDelayed); !slices.Equal(r.missing, want) {
				t.Errorf("%s: the receipts list %q as missing, want %q", name, r.missing, want)
			}
		})
	}
}

func TestALogoutFollowsChangesOfTheReplicas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newDeadlineRig()
		becomeReady := func() { r.setOther(gossip.Member{Alive: true, Synced: true}) }
		if delay := r.logOut(t, becomeReady); delay != gossip.UrgentFor {
			t.Errorf("a logout waited %v for a replica that became ready during the call", delay)
		}

		leave := func() { r.setOther(gossip.Member{Synced: true, Left: true}) }
		if delay := r.logOut(t, func() { time.AfterFunc(time.Millisecond, leave) }); delay != time.Millisecond {
			t.Errorf("a logout waited %v for a replica that stopped after 1ms", delay)
		}
	})
}

// The loop may meet a replica after it has confirmed a logout, and before the caller of that logout has woken.
func TestAReplicaThatJoinsAfterTheConfirmationIsNotLate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newDeadlineRig()
		r.setOther(gossip.Member{Alive: true, InMemory: true})
		delay := r.logOut(t, func() {
			r.acks.Acked(gossip.PeerAck{Origin: promptPeer, Seq: r.seq}, telemetry.NewHistogram(ackWindowBounds))
			r.setOther(gossip.Member{Alive: true, InMemory: true, Synced: true})
		})

		missed := r.deadlines.counters.MissedDeadlines.Load()
		if delay != 0 || missed != 0 || len(r.missing) != 0 {
			t.Errorf("the logout took %v, with %d missed deadlines and %q missing, want none", delay, missed, r.missing)
		}
	})
}

// The record is in no member's stream, so no repair can deliver it, and the counter shows that anti-entropy did not.
func TestGossipAloneSpreadsALogout(t *testing.T) {
	t.Parallel()
	for store, change := range map[string]func(*Config){"memory": inMemory, "disk": func(*Config) {}} {
		runInVirtualTime(t, store, func(t *testing.T) {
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
			}, overAll)
			r.kill(0)
			r.refused("a")
			fixtures.Eventually(t, "the deliveries are counted", func() bool {
				return r.nodes[1].Status().Counters.FirstByEpidemic == 1
			})
		})
	}
}

func TestANewReplicaEnforcesEveryLogoutOnceItIsReady(t *testing.T) {
	inVirtualTime(t, testANewReplicaEnforcesEveryLogoutOnceItIsReady)
}

func testANewReplicaEnforcesEveryLogoutOnceItIsReady(t *testing.T) {
	r := newReplicas(t, 4, true, false)
	joined := openReplica(t, seededBy(r.nodes[0]))
	for i := range r.nodes {
		r.revoke(i, fmt.Sprint(i), rescind.AckDefault)
		wantVerdict(t, joined, tokenOf(fmt.Sprint(i)), rescind.Revoked)
	}
}

// seededBy returns the settings of a replica whose seed is n.
func seededBy(n *Node) Config {
	return Config{
		Cluster: n.cfg.Cluster, Key: n.cfg.Key, Gossip: &Gossip{Bind: "127.0.0.1:0", Join: []string{n.GossipAddr()}},
	}
}
