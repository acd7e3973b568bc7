package replicas

import (
	"testing"
	"time"

	"rescind/cmd/node/e2e/internal/site"
)

// Two clusters, each with its own name and key, share the seed's name. Both start, roll and shrink as if alone.
func TestPlatformSharedSeed(t *testing.T) {
	t.Parallel()
	p := newPlatform(t, gossipAlone)
	production := p.ColdStart(2)
	site.Release(p.Good()...)
	site.Release(p.Ended()...)
	p.Withdraw(production...)
	p.Env = append(p.Env, "RESCIND_CLUSTER_NAME=staging", "RESCIND_CLUSTER_KEY="+site.RandomKey())
	first := p.ColdStart(1)[0]
	if first.Logged(" WARN ", "another cluster") == nil {
		first.Failf("the log does not mention the other cluster")
	}
	p.Roll()
	p.Running()[0].LogInAndOut()
	production[0].Terminate()
	production[1].LogInAndOut()
}

// A rollout with a mistyped cluster name stalls, even if the new pods outnumber the old ones.
func TestPlatformWrongName(t *testing.T) {
	t.Parallel()
	p := newPlatform(t, gossipAlone)
	old := p.ColdStart(1)[0]
	p.Steady = true
	expectStall(p, 20*time.Second, p.AddNodes(2, "RESCIND_CLUSTER_NAME=mistyped"), "not ready", "RESCIND_CLUSTER_NAME")
	old.LogInAndOut()
}
