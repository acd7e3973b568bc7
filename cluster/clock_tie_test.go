package cluster

import (
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"rescind"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/sqlmodel"
)

// These tests split the clocks of a fleet evenly, so that no majority decides.

var clockSteps = []time.Duration{2 * time.Minute, -2 * time.Minute}

// wrongClock is a wall clock that a test can set.
type wrongClock struct{ lead atomic.Int64 }

func (c *wrongClock) set(lead time.Duration) { c.lead.Store(int64(lead)) }
func (c *wrongClock) now() time.Time         { return time.Now().Add(time.Duration(c.lead.Load())) }

// wantOnlyWrongClocksRefused requires that the healthy node serves without a gap, and that the others stop.
func wantOnlyWrongClocksRefused(t *testing.T, healthy *Node, wrong ...*Node) {
	t.Helper()
	wantThroughout(t, 2*pastTheLimit, rescind.Valid, healthy)
	if _, err := healthy.Revoke(t.Context(), logoutOf("at the healthy node"), rescind.AckDefault); err != nil {
		t.Errorf("a logout at the healthy node: %v", err)
	}

	wantThroughout(t, time.Second, rescind.Unknown, wrong...)
	for _, n := range wrong {
		if _, err := n.Revoke(t.Context(), logoutOf("elsewhere"), rescind.AckDefault); !errors.Is(err, rescind.ErrNotReady) {
			t.Errorf("a logout at %s: %v, want ErrNotReady", n.cfg.Name, err)
		}
	}
}

// eachPair runs the test with two nodes of each kind. The node with the index wrong reads the clock.
func eachPair(t *testing.T, name string, wrong int, test func(t *testing.T, clock *wrongClock, nodes []*Node)) {
	kinds := map[string]func(*testing.T, func(*Config)) []*Node{
		"database": func(t *testing.T, change func(*Config)) []*Node {
			r := &databaseRig{rig: &rig{t: t}}
			r.add(change)
			r.add(change)
			r.settle()
			return r.nodes
		},
		"memory": func(t *testing.T, change func(*Config)) []*Node {
			first := Config{Name: "n0", Gossip: joining()}
			change(&first)
			older := openReplica(t, first)
			second := Config{Name: "n1", Gossip: joining(older.GossipAddr())}
			change(&second)
			return []*Node{older, openReplica(t, second)}
		},
		"disks": func(t *testing.T, change func(*Config)) []*Node { return newRigWith(t, 2, true, false, change).nodes },
	}
	for kind, start := range kinds {
		runInVirtualTime(t, kind+", "+name, func(t *testing.T) {
			clock := new(wrongClock)
			nodes := start(t, func(c *Config) {
				if c.Name == fmt.Sprint("n", wrong) {
					c.Now = clock.now
				}
			})
			wantThroughout(t, repairedWithin, rescind.Valid, nodes...)
			test(t, clock, nodes)
		})
	}
}

func TestOfTwoNodesOnlyTheOneWhoseClockStepsRefuses(t *testing.T) {
	t.Parallel()
	for wrong, step := range clockSteps {
		eachPair(t, step.String(), wrong, func(t *testing.T, clock *wrongClock, nodes []*Node) {
			healthy := nodes[1-wrong]
			clock.set(step)
			wantOnlyWrongClocksRefused(t, healthy, nodes[wrong])

			clock.set(0)
			wantThroughout(t, time.Second, rescind.Valid, healthy)
			wantThroughout(t, repairedWithin, rescind.Valid, nodes...)
			wantVerdict(t, nodes[wrong], tokenOf("at the healthy node"), rescind.Revoked)
		})
	}
}

func TestANewReplicaWithAWrongClockDoesNotStopTheOnlyOne(t *testing.T) {
	t.Parallel()
	for _, lead := range clockSteps {
		clock := new(wrongClock)
		clock.set(lead)
		runInVirtualTime(t, fmt.Sprint("memory, ", lead), func(t *testing.T) {
			healthy := openReplica(t, Config{Name: "healthy", Gossip: joining()})
			wrong := startReplica(t, Config{Name: "wrong", Gossip: joining(healthy.GossipAddr()), Now: clock.now})
			wantOnlyWrongClocksRefused(t, healthy, wrong)
			staysUnready(t, "clock", wrong)
		})
		runInVirtualTime(t, fmt.Sprint("disks, ", lead), func(t *testing.T) {
			member := diskMembers(t)
			healthy := startNode(t, member("healthy"))
			fixtures.Eventually(t, "ready", healthy.life.isReady)
			wantThroughout(t, time.Second, rescind.Valid, healthy)
			cfg := member("wrong", healthy.GossipAddr())
			cfg.Now = clock.now
			wrong := startNode(t, cfg)
			wantThroughout(t, 2*pastTheLimit, rescind.Valid, healthy)
			staysUnready(t, "clock", wrong)
		})
		runInVirtualTime(t, fmt.Sprint("database, ", lead), func(t *testing.T) {
			w := newDatabaseWorld(t, 1)
			wrong := w.startWithClock("", lead)
			wantOnlyWrongClocksRefused(t, w.replicas[0].node, wrong.node)
		})
	}
}

// The wrong replica has been alone, so only the database can tell that the new one is right.
func TestTheDatabaseDecidesBetweenTwoSteadyClocks(t *testing.T) {
	t.Parallel()
	for _, lead := range clockSteps {
		runInVirtualTime(t, lead.String(), func(t *testing.T) {
			w := newDatabaseWorld(t, 1)
			wrong := w.replicas[0]
			w.setClock(wrong, lead)
			wantThroughout(t, repairedWithin, rescind.Valid, wrong.node)

			healthy := w.start("").node
			fixtures.Eventually(t, "ready", healthy.life.isReady)
			wantOnlyWrongClocksRefused(t, healthy, wrong.node)
		})
	}
}

// The database shares its machine with a replica. If that replica served, its logouts of users would have a wrong time.
func TestADatabaseWhoseClockStepsTooConfirmsNothing(t *testing.T) {
	t.Parallel()
	for _, step := range clockSteps {
		runInVirtualTime(t, step.String(), func(t *testing.T) {
			w := newDatabaseWorld(t, 2)
			w.pass(repairedWithin)
			w.setClock(w.replicas[1], step)
			w.database.Change(func(tables *sqlmodel.Tables) { tables.Lead = step })
			w.pass(registeredTo + repairedWithin)
			wantOnlyWrongClocksRefused(t, w.replicas[0].node, w.replicas[1].node)
		})
	}
}

func TestHalfOfFourClocksStep(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		w := newDatabaseWorld(t, 4)
		w.pass(repairedWithin)
		w.setOutage(databaseDown)
		w.setClock(w.replicas[0], time.Hour)
		w.setClock(w.replicas[1], time.Hour)
		wantThroughout(t, 2*pastTheLimit, rescind.Valid, w.replicas[2].node, w.replicas[3].node)
		wantThroughout(t, time.Second, rescind.Unknown, w.replicas[0].node, w.replicas[1].node)
	})
}

func TestIfBothClocksStepBothNodesRefuseAndSayWhy(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		var logs [2]operatorLog
		var clocks [2]wrongClock
		r := &databaseRig{rig: &rig{t: t}}
		for i := range clocks {
			r.add(func(c *Config) { c.Now, c.Logger = clocks[i].now, slog.New(slog.NewTextHandler(&logs[i], nil)) })
		}
		r.settle()

		clocks[0].set(time.Minute)
		clocks[1].set(-time.Minute)
		fixtures.Eventually(t, "both refuse", func() bool { return !r.nodes[0].Status().Ready && !r.nodes[1].Status().Ready })
		wantThroughout(t, pastTheLimit, rescind.Unknown, r.nodes...)
		for i := range logs {
			logs[i].wantLines(t, 1, "off from most of its peers' clocks")
		}
	})
}
