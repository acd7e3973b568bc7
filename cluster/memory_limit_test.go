package cluster

import (
	"strings"
	"testing"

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
	if !strings.Contains(surplus.Err().Error(), "give the replicas a database") {
		t.Errorf("the error is %v", surplus.Err())
	}
}
