package diagnosis

import (
	"cmp"
	"slices"

	"rescind/cluster"
	"rescind/internal/network/delivery"
)

// ofReplica returns the problems of a node that keeps its list in memory. Such a node's peers come and go, it has no
// data directory, and it can have no followers. The rules therefore see only its live peers, and some advice differs.
func ofReplica(v View) []Problem {
	live, unreachable := v.withLivePeers()
	found := slices.DeleteFunc(applyRules(live), func(p Problem) bool {
		return p.Name == "streams-crowded-out" // Every new replica is a new member.
	})
	for i, p := range found {
		if p.Name == "not-ready" && cluster.Has(v.Reasons, cluster.ReasonNoRoom) {
			p.Name = string(cluster.ReasonNoRoom)
		}
		if a, differs := replicaAdvice[p.Name]; differs {
			found[i].Meaning, found[i].Do = cmp.Or(a.meaning, p.Meaning), a.do
		}
	}
	if len(unreachable) > 0 {
		p := finding("member-silent").describe(
			"These replicas are unreachable: %s.", firstNames(unreachable))
		p.Severity, p.Meaning, p.Do = silentReplicas.severity, silentReplicas.meaning, silentReplicas.do
		found = append(found, p)
	}
	return found
}

// withLivePeers returns v without the members that have left or are unreachable, and the names of the latter.
func (v View) withLivePeers() (_ View, unreachable []string) {
	all, alive := v.Members, map[string]bool{}
	v.Members = nil
	for _, m := range all {
		switch m.State {
		case cluster.MemberAlive:
			v.Members, alive[m.Name] = append(v.Members, m), true
		case cluster.MemberUnreachable:
			unreachable = append(unreachable, m.Name)
		}
	}
	v.Transports = slices.Clone(v.Transports)
	for i, t := range v.Transports {
		v.Transports[i].Paths = slices.DeleteFunc(slices.Clone(t.Paths), func(p delivery.Path) bool {
			return !alive[p.Name]
		})
	}
	return v, unreachable
}

const tooManyReplicas = "Run fewer replicas, or raise cluster.max-members. A larger fleet needs a database; " +
	"see docs/library/database.md."

// replicaAdvice replaces the advice of the problems with these names. An empty meaning stays as it is.
var replicaAdvice = map[string]advice{
	"members-many":               {do: tooManyReplicas},
	"turned-away":                {do: tooManyReplicas},
	string(cluster.ReasonNoRoom): {do: tooManyReplicas},
	"members-same-name": {
		meaning: "The status and the metrics cannot tell those replicas apart.",
		do:      "Give each replica its own node.name. No action is needed if one of them has just been restarted.",
	},
	"stale": {do: "No action is needed if a replica was just killed: it stops counting after cluster.forget-after. " +
		"Otherwise check the network between the replicas."},
	string(cluster.ReasonMerged): {
		meaning: "Each side enforces the other's revocations, and both take the earlier start time.",
		do: "No action is needed if both sides are replicas of one API. Otherwise give each API its own cluster " +
			"key.",
	},
}
