package memory

import (
	"testing"
	"time"

	"rescind/cluster/internal/store"
	"rescind/gossip"
)

func TestAReplicaIsIntroducedOnceAllLivePeersKnowItsList(t *testing.T) {
	const since = time.Minute
	for name, c := range map[string]struct {
		peer   gossip.Member
		waited time.Duration
		want   bool
	}{
		"an echo of the announcement": {peer: gossip.Member{Alive: true, Known: true}, want: true},
		"an earlier echo":             {peer: gossip.Member{Alive: true, Known: true, Staleness: time.Millisecond}},
		"no echo":                     {peer: gossip.Member{Alive: true}},
		"no echo for long":            {peer: gossip.Member{Alive: true}, waited: introducedWithin, want: true},
		"an unreachable peer":         {want: true},
	} {
		v := store.View{At: since + c.waited, Members: []gossip.Member{c.peer}}
		if got := isIntroduced(&v, since); got != c.want {
			t.Errorf("%s: the replica is introduced: %t", name, got)
		}
	}
}
