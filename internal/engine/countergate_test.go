package engine

import (
	"testing"

	"rescind"
	"rescind/filter"
	"rescind/gossip"
)

func TestCountersWaitForEveryMember(t *testing.T) {
	upgraded, old := gossip.Member{Protocol: 9, ReadsCounters: true}, gossip.Member{Protocol: 9}
	for name, c := range map[string]struct {
		member            gossip.Member
		hasCounter, start bool
	}{
		"upgraded":                  {upgraded, false, true},
		"old":                       {old, false, false},
		"downgraded":                {old, true, false},
		"old, and has left":         {gossip.Member{Protocol: 9, Left: true}, false, true},
		"unheard":                   {gossip.Member{}, false, false},
		"unheard, beside a counter": {gossip.Member{}, true, true},
	} {
		set := filter.New(filter.Options{})
		digest := set.Digest(rescind.Key{Scope: rescind.ScopeSID, Issuer: "iss", ID: "session"})
		record := rescind.Record{Digest: digest, IssuedBefore: rescind.Ever, ExpiresAt: 1}
		if c.hasCounter {
			record.IssuedBefore = rescind.Counter(1).IssuedBefore()
		}
		set.Merge(record)
		v := &view{members: []gossip.Member{upgraded, c.member}}
		n := &Node{set: set, state: new(nodeState)}
		n.state.backend = &diskBackend{membership: newOpenDisks(n), backendDefaults: backendDefaults{node: n}}
		if got := n.state.backend.membersReadCounters(v); got != c.start {
			t.Errorf("a member that is %s: counters start: %v", name, got)
		}
	}
}
