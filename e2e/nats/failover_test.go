package nats_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"rescind"
	"rescind/cluster"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/natstest"
)

// TestOneOfThreeServersDies checks that nodes recover from the sudden death of a server in each role, and logs
// their highest staleness meanwhile.
func TestOneOfThreeServersDies(t *testing.T) {
	if !*long {
		t.Skip("needs -nats.long")
	}
	leadsStream := func(s *server.Server) bool { return s.JetStreamIsStreamLeader("$G", "rescind-log-test") }
	for name, isVictim := range map[string]func(*server.Server) bool{
		"the stream's leader": leadsStream,
		"JetStream's leader":  (*server.Server).JetStreamIsLeader,
		"no leader":           func(s *server.Server) bool { return !leadsStream(s) && !s.JetStreamIsLeader() },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			servers := natstest.NewTrio(t)
			cfg := nodeConfig(cluster.NATS{URL: servers.URLs(0)}, 3)
			nodes := []*cluster.Node{start(t, cfg, "a"), start(t, cfg, "b"), start(t, cfg, "c")}
			awaitHealthy(t, nodes...)
			servers.AwaitHealthy()
			victim := -1
			fixtures.Eventually(t, name, func() bool {
				victim = slices.IndexFunc(servers.Servers[:], isVictim)
				return victim >= 0
			})
			s := servers.Servers[victim]
			role := fmt.Sprintf("led the stream: %v, led JetStream: %v", leadsStream(s), s.JetStreamIsLeader())

			servers.Isolate(victim, true) // first, so that the server cannot hand over what it leads
			servers.Kill(victim)
			killed, peaks := time.Now(), make([]time.Duration, len(nodes))
			fixtures.Eventually(t, "a staleness below the time since the death", func() bool {
				since, recovered := time.Since(killed), true
				for i, n := range nodes {
					staleness := n.Status().Staleness
					peaks[i] = max(peaks[i], staleness.Bound)
					recovered = recovered && staleness.Known && staleness.Bound < since
				}
				return recovered
			})
			t.Logf("%s, highest staleness: %v", role, slices.Max(peaks).Round(100*time.Millisecond))

			revoke(t, nodes[0], "afterwards")
			joined := start(t, cfg, "d")
			awaitHealthy(t, joined)
			if verdict := joined.Check(token("afterwards")); verdict != rescind.Revoked {
				t.Errorf("a node that started afterwards answers %v", verdict)
			}
		})
	}
}
