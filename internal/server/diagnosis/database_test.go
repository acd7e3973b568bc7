package diagnosis

import (
	"strings"
	"testing"
	"time"

	"rescind/cluster"
)

// A restart during an outage or a restore discards logouts that only the running replicas hold.
func TestNoAdviceRestartsAReplicaWhileItsDatabaseFails(t *testing.T) {
	var v View
	v.Ready = true
	v.Store.SQL = true
	v.Staleness.Known = true
	v.Staleness.Bound = time.Minute
	v.Counters.ConsumeUndecided = 1
	v.Reasons = []cluster.Reason{{Kind: cluster.ReasonStoreAway}, {Kind: cluster.ReasonStoreLost}}

	advised := map[string]string{}
	for _, p := range Problems(v) {
		advised[p.Name] = p.Do
	}
	for _, name := range []string{"stale", "undecided", "store-away", "store-lost"} {
		if do := advised[name]; !strings.HasPrefix(do, "Restart nothing") || strings.Contains(do, "JetStream") {
			t.Errorf("the advice of %s is %q", name, do)
		}
	}
}
