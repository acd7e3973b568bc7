package diagnosis

import (
	"fmt"
	"regexp"
	"testing"
	"time"

	"rescind/gossip/transport"
	"rescind/internal/engine"
)

func TestReplicasMayComeAndGo(t *testing.T) {
	v := healthy()
	v.InMemory, v.Counters.Crowded = true, 40
	v.Members = []engine.Member{
		{Name: v.Name, State: engine.MemberUnreachable}, // this container's previous process
		{Name: "b", State: engine.MemberUnreachable},
		{Name: "c", State: engine.MemberLeft},
	}
	v.Transports = []transport.Status{{Name: "gossip", Paths: []transport.Path{{Name: "b", Known: true}}}}
	if found := Problems(v); len(found) != 1 || found[0].Name != "member-silent" || found[0].Severity != Notice {
		t.Errorf("the last replica reports %+v, want one notice", found)
	}
	v.Members[1] = engine.Member{Name: "b", State: engine.MemberAlive, Known: true}
	if found := Problems(v); found[0].Name != "path-half" {
		t.Errorf("a broken path to a live replica is reported as %+v", found)
	}
}

func TestAdviceSuitsAReplica(t *testing.T) {
	unsuitable := regexp.MustCompile(`disk\b|data dir|data\.dir|cluster\.(follow|members|bootstrap)|members forget`)
	for _, ready := range []bool{true, false} {
		for _, kind := range []engine.ReasonKind{
			engine.ReasonLooking, engine.ReasonSynchronising, engine.ReasonNoRoom, engine.ReasonMerged,
			engine.ReasonNoList, engine.ReasonEmptyUntil, engine.ReasonOtherStore,
		} {
			if !ready && kind == engine.ReasonMerged {
				continue // That reason never keeps a node unready.
			}
			v := healthy()
			v.InMemory, v.Ready, v.Reasons, v.Room, v.Staleness.Bound = true, ready, says(kind, "x"), 2, time.Minute
			v.Counters.TurnedAway, v.Counters.Healed = 1, 9
			v.Members[0].Name, v.Members[2].State = "c", engine.MemberUnreachable
			for _, p := range Problems(v) {
				if text := fmt.Sprint(p); unsuitable.MatchString(text) {
					t.Errorf("a replica with the reason %s is told %s", kind, text)
				}
			}
		}
	}
}
