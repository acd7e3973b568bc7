package engine

import (
	"context"
	"encoding/binary"
	"strings"
	"sync"
	"testing"
	"time"

	"rescind"
	"rescind/gossip"
	"rescind/internal/network/seal"
	"rescind/internal/testing/fixtures"
)

// heartbeatOfFirstRelease encodes a heartbeat as 0.1 does. TestDrillRollingAttempt runs that release itself.
func heartbeatOfFirstRelease(name string, clock time.Time) []byte {
	b := append(binary.BigEndian.AppendUint64([]byte{3, 2}, 42), 1, 1, byte(len(name)))
	b = append(append(b, name...), 9, 1, 0, 0)
	return append(binary.AppendUvarint(b, uint64(clock.UnixMilli())), make([]byte, 17)...)
}

// runOutdated sends the heartbeats of an outdated node, the first one after a full interval, until stop is called.
func runOutdated(t *testing.T, name string, to ...*Node) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var sender sync.WaitGroup
	sealer := must(seal.NewRing(to[0].cfg.Cluster, sealKeys(to[0].cfg.transportKeys())))
	sender.Go(func() {
		for tick := time.Tick(gossip.HeartbeatEvery); ctx.Err() == nil; {
			<-tick
			for _, n := range to {
				n.network.receive("gossip", sealer.Seal(heartbeatOfFirstRelease(name, time.Now())))
			}
		}
	})
	stop = func() { cancel(); sender.Wait() }
	t.Cleanup(stop)
	return stop
}

// Two empty nodes that start together wait for an outdated node: while it runs, and while it is being upgraded.
func TestEmptyNodesWaitForAnOutdatedNode(t *testing.T) {
	t.Parallel()
	for kind, members := range map[string][]string{"open": nil, "named": threeNames} {
		runInVirtualTime(t, kind, func(t *testing.T) {
			r := &rig{t: t, nodes: make([]*Node, 3)}
			for _, name := range threeNames {
				r.cfgs = append(r.cfgs, Config{
					Name: name, DataDir: t.TempDir(), Logger: quiet, Members: members, Bootstrap: true,
					Gossip: &Gossip{Bind: "127.0.0.1:0"},
				})
			}
			before := must(Open(t.Context(), Config{Name: threeNames[2], DataDir: r.cfgs[2].DataDir, Logger: quiet}))
			revocation := rescind.Revocation{Key: rescind.Key{Scope: rescind.ScopeJTI, Issuer: iss, ID: "old"}}
			must(before.Revoke(t.Context(), revocation, rescind.AckLocal))
			must(0, before.Close())

			empty := []*Node{r.start(0), r.start(1)}
			neverValid := func() {
				for _, n := range empty {
					if n.Check(tokenOf("old")) == rescind.Valid {
						t.Fatal("a node accepts the token that the outdated node has revoked")
					}
				}
			}
			stop := runOutdated(t, threeNames[2], empty...)
			fixtures.Eventually(t, "the reason names the outdated node", func() bool {
				neverValid()
				s := empty[1].Status()
				return Has(s.Reasons, ReasonOtherVersion) && strings.Contains(s.Reasons[0].Text, threeNames[2])
			})
			stop()
			throughout(t, outdatedRunsFor+time.Second, neverValid)
			r.start(2)
			fixtures.Eventually(t, "ready", func() bool {
				neverValid()
				return empty[0].life.isReady() && empty[1].life.isReady()
			})
		})
	}
}

func TestReadyNodeWaitsWhileAnOutdatedNodeRuns(t *testing.T) {
	inVirtualTime(t, testReadyNodeWaitsWhileAnOutdatedNodeRuns)
}

func testReadyNodeWaitsWhileAnOutdatedNodeRuns(t *testing.T) {
	n := alone(t, nil)
	stop := runOutdated(t, "old", n)
	fixtures.Eventually(t, "not ready", func() bool { return n.Check(tokenOf("x")) == rescind.Unknown })
	stop()
	fixtures.Eventually(t, "ready again", func() bool { return n.Check(tokenOf("x")) == rescind.Valid })
}

// Without the cluster key, nobody can pose as an outdated node: neither with another key nor with a recording.
func TestOutdatedHeartbeatsMustBeAuthenticAndNew(t *testing.T) {
	inVirtualTime(t, testOutdatedHeartbeatsMustBeAuthenticAndNew)
}

func testOutdatedHeartbeatsMustBeAuthenticAndNew(t *testing.T) {
	n := alone(t, nil)
	noted := func() []string {
		return n.network.outdated.remaining(steady()+time.Hour, func(string, time.Duration) bool { return false })
	}
	current := heartbeatOfFirstRelease("old", time.Now())
	n.network.receive("gossip", current)
	n.network.receive("gossip", must(seal.NewSealer([32]byte{1}, "rescind")).Seal(current))
	replayed := heartbeatOfFirstRelease("old", time.Now().Add(-2*rescind.MaxClockSkew))
	n.network.receive("gossip", n.network.sealer.Seal(replayed))
	for cut := range len(current) - 17 {
		n.network.receive("gossip", n.network.sealer.Seal(current[:cut]))
	}
	if names := noted(); names != nil {
		t.Fatalf("the node waits for %q", names)
	}
	sealed := n.network.sealer.Seal(current)
	if n.network.receive("gossip", sealed); noted() == nil {
		t.Fatal("a current heartbeat has no effect")
	}
	n.network.outdated.remaining(steady()+time.Hour, func(string, time.Duration) bool { return true })
	if n.network.receive("gossip", sealed); noted() != nil {
		t.Error("a replayed heartbeat has an effect")
	}
}

func FuzzParseOutdatedHeartbeat(f *testing.F) {
	f.Add(heartbeatOfFirstRelease("old", time.Unix(1_800_000_000, 0)))
	f.Fuzz(func(t *testing.T, b []byte) {
		if name, _, ok := parseOutdatedHeartbeat(b); ok && !strings.Contains(string(b), name) {
			t.Errorf("the name %q is not in the message", name)
		}
	})
}

// An empty node can catch up with another one between two heartbeats of an outdated node, so it listens for longer. A
// slow machine cannot break this lower bound.
func TestEmptyNodesListenForOutdatedNodes(t *testing.T) {
	inVirtualTime(t, testEmptyNodesListenForOutdatedNodes)
}

func testEmptyNodesListenForOutdatedNodes(t *testing.T) {
	r := newRig(t, 2, true, false)
	r.stop(1)
	r.cfgs[1].DataDir = t.TempDir()
	began := time.Now()
	fixtures.Eventually(t, "ready", r.start(1).life.isReady)
	if took := time.Since(began); took < listenForOutdated {
		t.Errorf("an empty node is ready after %v", took)
	}
}
