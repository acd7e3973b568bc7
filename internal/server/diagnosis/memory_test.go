package diagnosis

import (
	"fmt"
	"regexp"
	"testing"
	"time"

	"rescind/cluster"
	"rescind/internal/network/delivery"
)

func TestReplicasMayComeAndGo(t *testing.T) {
	v := healthy()
	v.InMemory, v.Counters.Crowded = true, 40
	v.Members = []cluster.Member{
		{Name: v.Name, State: cluster.MemberUnreachable}, // this container's previous process
		{Name: "b", State: cluster.MemberUnreachable},
		{Name: "c", State: cluster.MemberLeft},
	}
	v.Transports = []delivery.Status{{Name: "gossip", Paths: []delivery.Path{{Name: "b", Known: true}}}}
	if found := Problems(v); len(found) != 1 || found[0].Name != "member-silent" || found[0].Severity != Notice {
		t.Errorf("the last replica reports %+v, want one notice", found)
	}
	v.Members[1] = cluster.Member{Name: "b", State: cluster.MemberAlive, Known: true}
	if found := Problems(v); found[0].Name != "path-half" {
		t.Errorf("a broken path to a live replica is reported as %+v", found)
	}
}

func TestAdviceSuitsAReplica(t *testing.T) {
	unsuitable := regexp.MustCompile(`disk\b|data dir|data\.dir|cluster\.(follow|members|bootstrap)|members forget`)
	for _, ready := range []bool{true, false} {
		for _, kind := range []cluster.ReasonKind{
			cluster.ReasonLooking, cluster.ReasonSynchronising, cluster.ReasonNoRoom, cluster.ReasonMerged,
			cluster.ReasonNoList, cluster.ReasonEmptyUntil, cluster.ReasonOtherStore,
		} {
			if !ready && kind == cluster.ReasonMerged {
				continue // That reason never keeps a node unready.
			}
			v := healthy()
			v.InMemory, v.Ready, v.Reasons, v.Room, v.Staleness.Bound = true, ready, says(kind, "x"), 2, time.Minute
			v.Counters.TurnedAway, v.Counters.Healed = 1, 9
			v.Members[0].Name, v.Members[2].State = "c", cluster.MemberUnreachable
			for _, p := range Problems(v) {
				if text := fmt.Sprint(p); unsuitable.MatchString(text) {
					t.Errorf("a replica with the reason %s is told %s", kind, text)
				}
			}
		}
	}
}
