//go:build unix

package replicas

import (
	"testing"
	"time"
)

// Two clusters, each with its own name and key, share the seed's name. Both start, roll and shrink as if alone.
func TestPlatformSharedSeed(t *testing.T) {
	t.Parallel()
	p := newPlatform(t, gossipAlone, rejectMode)
	production := p.coldStart(2)
	p.pods, p.good, p.ended = nil, nil, nil
	p.env = append(p.env, "RESCIND_CLUSTER_NAME=staging", "RESCIND_CLUSTER_KEY="+randomKey())
	first := p.coldStart(1)[0]
	if first.logged(" WARN ", "another cluster") == nil {
		first.fail("the log does not mention the other cluster")
	}
	p.roll()
	p.pods[0].logOut()
	production[0].terminate()
	production[1].logOut()
}

// A rollout with a mistyped cluster name stalls, even if the new pods outnumber the old ones.
func TestPlatformWrongName(t *testing.T) {
	t.Parallel()
	p := newPlatform(t, gossipAlone)
	old := p.coldStart(1)[0]
	p.steady = true
	p.expectStall(20*time.Second, p.addPods(2, "RESCIND_CLUSTER_NAME=mistyped"), "not ready", "RESCIND_CLUSTER_NAME")
	old.logOut()
}
