package cluster

import (
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"rescind/gossip"
	"rescind/internal/base/defaults"
	"rescind/internal/testing/fixtures"
)

func TestAReplicaPastTheLimitFailsWithTheCure(t *testing.T) {
	inVirtualTime(t, testAReplicaPastTheLimitFailsWithTheCure)
}

func testAReplicaPastTheLimitFailsWithTheCure(t *testing.T) {
	r := newRigWith(t, 2, true, false, func(c *Config) {
		inMemory(c)
		c.MaxMembers = 2
	})
	surplus := startReplica(t, seededBy(r.nodes[0]))
	fixtures.Eventually(t, "the start ends", func() bool { return surplus.Err() != nil || surplus.life.isReady() })
	if surplus.Err() == nil {
		t.Fatal("the surplus replica has become ready")
	}
	if !strings.Contains(surplus.Err().Error(), cureSize) {
		t.Errorf("the error is %v", surplus.Err())
	}
}

func TestReplicasWarnOfTheLimit(t *testing.T) {
	var log strings.Builder
	p := replicaProblems{log: slog.New(slog.NewTextHandler(&log, nil))}
	wantWarnings := func(when string, want int) {
		t.Helper()
		if strings.Count(log.String(), "give the replicas a database") != want {
			t.Fatalf("%s, the log is:\n%s", when, &log)
		}
	}
	among := func(replicas int) *view {
		return &view{at: time.Second, members: slices.Repeat([]gossip.Member{{Alive: true}}, replicas-1)}
	}

	p.warnIfNearlyFull(among(51), defaults.MaxMembers)
	wantWarnings("among 51", 0)
	p.warnIfNearlyFull(among(52), defaults.MaxMembers)
	p.warnIfNearlyFull(among(53), defaults.MaxMembers)
	wantWarnings("among 52 and 53", 1)
	if err := p.withoutList(time.Second, Reason{Kind: ReasonNoRoom}, false); err != nil {
		t.Errorf("the first refusal ends the start: %v", err)
	}
	wantWarnings("after a refusal", 2)
}
