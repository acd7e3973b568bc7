package cluster

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"rescind"
	"rescind/gossip"
	"rescind/internal/testing/fixtures"
)

// oneResend is ample virtual time for a logout whose record is sent once more.
const oneResend = 50 * time.Millisecond

func TestALostAcknowledgementIsRepeated(t *testing.T) {
	t.Parallel()
	for store, start := range map[string]func(*testing.T) *rig{
		"database": func(t *testing.T) *rig { return newDatabaseRig(t, 2).rig },
		"disk": func(t *testing.T) *rig {
			member := diskMembers(t)
			a := startNode(t, member("a"))
			fixtures.Eventually(t, "ready", a.life.isReady)
			b := startNode(t, patient(member("b", a.GossipAddr())))
			fixtures.Eventually(t, "ready", b.life.isReady)
			time.Sleep(time.Second)
			return &rig{t: t, nodes: []*Node{a, b}}
		},
	} {
		runInVirtualTime(t, store, func(t *testing.T) {
			r := start(t)
			for round := range 5 { // A heartbeat also acknowledges, so the rounds begin at different times between two.
				time.Sleep(gossip.HeartbeatEvery + gossip.HeartbeatEvery/5)
				loseNext(r.nodes[0], 1)
				began := time.Now()
				r.revoke(0, fmt.Sprint(round), rescind.AckAll)
				if took := time.Since(began); took > oneResend {
					t.Errorf("logout %d took %v, want at most %v", round, took, oneResend)
				}
			}
		})
	}
}

func TestLogoutsWithADatabaseStayQuickWhileMessagesAreLost(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		const logouts = 600
		r := newDatabaseRig(t, 5)
		losses, pauses := rand.New(rand.NewPCG(1, 2)), rand.New(rand.NewPCG(3, 4))
		for _, n := range r.nodes {
			setLoss(n, func() bool { return losses.IntN(100) == 0 })
		}

		took := make([]time.Duration, logouts)
		for i := range took {
			time.Sleep(time.Duration(pauses.Int64N(int64(oneResend))))
			began := time.Now()
			r.revoke(i%len(r.nodes), fmt.Sprint(i), rescind.AckDefault)
			took[i] = time.Since(began)
		}

		slices.Sort(took)
		p99 := took[logouts*99/100-1]
		t.Logf("with 1 %% of messages lost: p50 %v, p99 %v, slowest %v", took[logouts/2-1], p99, took[logouts-1])
		if p99 > oneResend {
			t.Errorf("the p99 is %v, want at most %v", p99, oneResend)
		}
	})
}
