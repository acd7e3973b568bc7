package outages

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"rescind/cmd/node/e2e/internal/site"
	"rescind/internal/base/retry"
)

// withEachSeed runs a scenario with a name in DNS as the seed, and with fixed seeds.
func withEachSeed(t *testing.T, count int, scenario func(*replicas)) {
	t.Parallel()
	for _, m := range []mode{dnsSeed, fixedSeeds} {
		t.Run(m.name, func(t *testing.T) {
			r := startReplicas(t, m, count)
			scenario(r)
			r.judge()
		})
	}
}

// newFirewalledFleet adds three replicas with fixed seeds, whose machines all reject gossip. It calls t.Parallel.
func newFirewalledFleet(t *testing.T) *fleet {
	t.Parallel()
	f := newFleet(t, fixedSeeds, 3)
	for _, n := range f.nodes {
		n.Filter(rejectByICMP)
	}
	return f
}

// Replicas that have never reached each other must not start a list each, and confirm logouts that the others miss.
func TestMemoryPortClosedFromTheStart(t *testing.T) {
	f := newFirewalledFleet(t)
	for _, n := range f.nodes {
		n.Start()
	}
	f.Observe(maxLag)
	early := f.newUsers()
	f.Observe(faultLength(), early.visitServing)
	for _, n := range f.nodes {
		if n.IsServing() {
			n.Failf("the replica has started a list, although it reaches only one of three seeds")
		}
		if n.Logged("not ready", site.GossipPort) == nil {
			n.Failf("the log does not name the closed port")
		}
	}

	early.good.Release() // The token is older than the list.
	f.Repair()
	f.AwaitServing(f.nodes...)
	f.ProveOneList(f.nodes...)
	f.expectLogouts(f.expectService(f.newUsers(f.nodes...)))
}

// In a first deployment, the refusing addresses may be those of the previous one. So the replicas start and serve, but
// they confirm no logout.
func TestMemoryPortClosedInAFirstDeployment(t *testing.T) {
	site.OnlyLong(t)
	f := newFirewalledFleet(t)
	f.Env = append(f.Env, "RESCIND_STORE_EMPTY_UNTIL="+time.Now().Add(time.Hour).Format(time.RFC3339))
	u := f.newUsers(f.Run(f.nodes...)...)
	f.Observe(faultLength())
	if confirmed := u.soFar().logouts; confirmed > 0 {
		t.Fatalf("%d logouts got 200 although the other replicas miss them, want none", confirmed)
	}
	for _, n := range f.nodes {
		n.Expect("a logout that the others miss", n.TryLogOut(n.LogIn(), ""), http.StatusAccepted)
	}

	f.Repair()
	f.ProveOneList(f.nodes...)
	f.expectService(u)
}

// A firewall refuses connections as a stopped replica's machine does. Neither side may take the other for stopped.
func TestMemoryPortCloses(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		mode    mode
		cutOff  int
		rule    string
		isShort bool
	}{
		"ICMP at the youngest":  {mode: fixedSeeds, cutOff: 2, rule: rejectByICMP},
		"ICMP at the oldest":    {mode: dnsSeed, cutOff: 0, rule: rejectByICMP},
		"reset at the youngest": {mode: dnsSeed, cutOff: 2, rule: rejectByRST},
		"reset at the oldest":   {mode: fixedSeeds, cutOff: 0, rule: rejectByRST, isShort: true},
	} {
		t.Run(name, func(t *testing.T) {
			if !c.isShort {
				site.OnlyLong(t)
			}
			r := startReplicas(t, c.mode, 3)
			one := r.nodes[c.cutOff]

			r.closePort(one, c.rule)
			r.outlast()
			r.repair(one)
			r.expectOutOfTouch(r.judge())
		})
	}
}

// expectOutOfTouch fails the test unless an excused replica has answered 503.
func (r *replicas) expectOutOfTouch(seen tally) {
	r.T.Helper()
	if seen.excused == 0 {
		r.T.Error("no replica refused a good request during the fault, want 503 from the one that was out of touch")
	}
}

// The oldest replica's machine is lost, and another replica restarts. The third is then one of two members, and must
// not lose that tie to the lost one.
func TestMemoryRestartAfterALoss(t *testing.T) {
	t.Parallel()
	for _, pause := range []time.Duration{15 * time.Second, lossToStop, 2 * time.Second} {
		t.Run(fmt.Sprint("after ", pause), func(t *testing.T) {
			if pause != lossToStop {
				site.OnlyLong(t)
			}
			r := startReplicas(t, fixedSeeds, 3)

			r.lose(r.nodes[0])
			r.wait(pause)
			r.stop(r.nodes[1])
			r.nodes[1].Start()
			r.wait(aftermath)
			r.judge()
		})
	}
}

// The others forget a frozen replica. When it returns, it must not form a second majority with one of them.
func TestMemoryForgottenReplicaReturns(t *testing.T) {
	site.OnlyLong(t)
	withEachSeed(t, 3, func(r *replicas) {
		oldest, frozen := r.nodes[0], r.nodes[2]
		r.users.excuse(untilRepair, frozen)
		frozen.Freeze()
		r.wait(38 * time.Second)

		r.users.excuse(untilRepair, r.nodes...) // The oldest is half of the members.
		r.Separate(site.Drop, oldest)
		frozen.Thaw()
		r.outlast()
		r.repair(r.nodes...)
	})
}

// Each successor sees only the addresses of its predecessors, and the last one sees none that answers.
func TestMemoryRolloutKillsWhileDNSLags(t *testing.T) {
	site.OnlyLong(t)
	t.Parallel()
	for name, end := range map[string]func(*replicas, *site.Node){
		"the address goes": func(r *replicas, n *site.Node) {
			r.kill(n)
			retry.Pause(r.T.Context(), 100*time.Millisecond) // The platform takes a moment to free the address.
			n.Disconnect()
		},
		"the address stays": (*replicas).killOne,
	} {
		t.Run(name, func(t *testing.T) {
			const lag = 30 * time.Second
			r := startReplicas(t, dnsSeed, 3)
			r.DNS.SetFaults(site.DNSFaults{Lag: lag})

			began := time.Now()
			for i, old := range r.nodes {
				r.wait(time.Until(began.Add(time.Duration(i) * 6 * time.Second)))
				end(r, old)
				r.DNS.Unlist(old.IP)
				r.AddNode().Start()
			}
			r.wait(lag)
			r.judge()
		})
	}
}

// The heartbeats of a replica that receives nothing still arrive. The others must go on without it.
func TestMemoryReplicaOnlySends(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		deaf    int
		rule    string
		isShort bool
	}{
		"the oldest loses all packets":   {deaf: 0, rule: site.Drop, isShort: true},
		"the youngest loses all packets": {deaf: 2, rule: site.Drop},
		"its port drops":                 {deaf: 1, rule: toGossipPort + site.Drop},
		"its port rejects":               {deaf: 0, rule: rejectByICMP},
	} {
		t.Run(name, func(t *testing.T) {
			if !c.isShort {
				site.OnlyLong(t)
			}
			r := startReplicas(t, fixedSeeds, 3)
			deaf := r.nodes[c.deaf]

			r.users.excuse(untilRepair, deaf)
			deaf.Filter(c.rule)
			r.outlast()
			r.repair(deaf)
			r.expectOutOfTouch(r.judge())
		})
	}
}

// The first lost member is forgotten by the time of the second loss, which therefore costs nothing.
func TestMemorySecondLoss(t *testing.T) {
	site.OnlyLong(t)
	r := startReplicas(t, dnsSeed, 3)

	r.lose(r.nodes[0])
	r.run(r.AddNode())
	r.wait(15 * time.Second)
	r.lose(r.nodes[1])
	r.wait(aftermath)
	r.judge()
}

// The second loss comes so early that the others are only half of the members. They may answer 503, but only once they
// have been out of touch for the whole limit.
func TestMemoryEarlySecondLoss(t *testing.T) {
	site.OnlyLong(t)
	r := startReplicas(t, dnsSeed, 3)

	r.lose(r.nodes[0])
	r.run(r.AddNode())
	r.wait(becomesMember + time.Second)
	r.lose(r.nodes[1])
	lostAt := time.Now()
	r.users.excuse(untilRepair, r.Running()...)
	r.wait(aftermath)

	r.remove(r.nodes[0])
	r.remove(r.nodes[1])
	r.users.excuse(2*maxLag, r.Running()...) // The replicas must first look at DNS.
	r.wait(maxLag)

	const lastContact = 2 * time.Second // The limit counts from the last heartbeats that were answered.
	seen := r.judge()
	if seen.excused == 0 {
		return
	}
	served := seen.firstExcused.Sub(lostAt)
	t.Logf("measured: %s: the first 503 came %.2f s after the second loss", t.Name(), served.Seconds())
	if served < maxLag-lastContact {
		t.Errorf("a good request got 503 %v after the second loss, want about %v", served, maxLag)
	}
}

func TestMemoryOlderOfTwoIsKilled(t *testing.T) {
	site.OnlyLong(t)
	withEachSeed(t, 2, func(r *replicas) {
		r.kill(r.nodes[0])
		r.wait(faultLength())
	})
}

func TestMemoryTwoOfThreeAreKilled(t *testing.T) {
	withEachSeed(t, 3, func(r *replicas) {
		r.kill(r.nodes[:2]...)
		r.wait(faultLength())
	})
}

// The survivor's first connections to the crashed replicas are dropped. It must try again.
func TestMemoryCrashWhilePacketsDrop(t *testing.T) {
	site.OnlyLong(t)
	r := startReplicas(t, dnsSeed, 3)
	const dropsFor = 1500 * time.Millisecond // This is longer than the timeout of one try.

	for _, n := range r.nodes[:2] {
		n.Filter("tcp dport " + site.GossipPort + " tcp flags syn " + site.Drop)
	}
	r.kill(r.nodes[:2]...)
	r.users.allow202(dropsFor + noticesCrash)
	r.wait(dropsFor)
	for _, n := range r.nodes[:2] {
		n.Filter()
	}
	r.wait(faultLength())
	r.judge()
}

// A replica that starts just after another has crashed and restarted learns of the old and the new process, in either
// order. It must notice when the new process crashes.
func TestMemoryRestartedReplicaCrashesAgain(t *testing.T) {
	site.OnlyLong(t)
	withEachSeed(t, 3, func(r *replicas) {
		r.kill(r.nodes[1])
		r.run(r.nodes[1])
		r.stop(r.nodes[2])
		r.run(r.nodes[2])
		r.wait(becomesMember)

		r.kill(r.nodes[:2]...)
		r.wait(faultLength())
	})
}

// Three new replicas of five crash together: as soon as they are ready, or as members.
func TestMemoryNewReplicasCrash(t *testing.T) {
	site.OnlyLong(t)
	t.Parallel()
	for _, life := range []time.Duration{0, time.Second, 2 * becomesMember} {
		t.Run(fmt.Sprint("after ", life), func(t *testing.T) {
			r := startReplicas(t, dnsSeed, 2)

			added := r.run(r.AddNodes(3)...)
			r.wait(life)
			r.kill(added...)
			r.wait(faultLength())
			r.judge()
		})
	}
}

// The oldest replica crashes in a loop, at each stage of its start, and in the end stays down.
func TestMemoryCrashLoop(t *testing.T) {
	site.OnlyLong(t)
	withEachSeed(t, 3, func(r *replicas) {
		looping := r.nodes[0]
		r.kill(looping)
		for i := range 12 {
			r.wait(time.Duration(i%3) * time.Second)
			looping.Start()
			r.wait(time.Duration(i*i) * 40 * time.Millisecond)
			r.kill(looping)
		}
		r.wait(aftermath)
	})
}

// With fixed seeds, a rollout restarts each replica on its machine.
func TestMemoryRestartsInPlace(t *testing.T) {
	site.OnlyLong(t)
	r := startReplicas(t, fixedSeeds, 3)
	for _, end := range []func(*site.Node){r.stop, r.killOne} {
		for _, n := range r.nodes {
			end(n)
			r.run(n)
		}
	}
	r.judge()
}
