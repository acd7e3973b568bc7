package diagnosis

import (
	"cmp"
	"slices"

	"rescind/cluster"
)

// ofDatabaseReplica returns the problems of a node that keeps its list in a database. That database carries every
// logout, so neither an unreachable peer nor a broken gossip path is a problem.
func ofDatabaseReplica(v View) []Problem {
	v, _ = v.withLivePeers()
	v.Transports = slices.DeleteFunc(v.Transports, func(t cluster.TransportStatus) bool { return t.Name == "gossip" })
	found := slices.DeleteFunc(applyRules(v), func(p Problem) bool {
		return slices.Contains([]string{"streams-crowded-out", "member-one-way", "members-many"}, p.Name)
	})
	for i, p := range found {
		if a, differs := databaseAdvice[p.Name]; differs {
			found[i].Severity, found[i].Meaning = cmp.Or(a.severity, p.Severity), cmp.Or(a.meaning, p.Meaning)
			found[i].Do = cmp.Or(a.do, p.Do)
		}
	}
	return found
}

const (
	slowerLogouts = "Logouts still take effect everywhere through the database, but may take 400 ms."

	fixDatabase = "Restart nothing, and fix the database: it must be reachable and take writes, and the pool needs a " +
		"free connection. The log has the cause. See docs/library/database-outage.md."
)

// databaseAdvice replaces parts of the problems with these names. An empty part stays as it is.
var databaseAdvice = map[string]advice{
	"transport-down":    {severity: Warning, meaning: slowerLogouts},
	"nats-login":        {severity: Warning, meaning: slowerLogouts},
	"turned-away":       {severity: Warning, meaning: slowerLogouts},
	"members-same-name": replicaAdvice["members-same-name"],
	"stale":             {do: fixDatabase},
	"undecided":         {do: fixDatabase},
	"foreign-messages": {
		do: "If a rotation of the cluster key is in progress, finish it. Otherwise another host is sending to this " +
			"port: restrict it with a firewall. Do not change cluster.name, because that gives up the logouts.",
	},
	string(cluster.ReasonStoreAway): {do: fixDatabase},
	string(cluster.ReasonStoreUnfit): {
		do: "Fix the reported cause at the database. A running replica retries by itself, so restart it only if the " +
			"cause says so. See docs/library/database-outage.md.",
	},
	string(cluster.ReasonStoreLost): {
		meaning: "The running replicas still hold what the database lost.",
		do: "Restart nothing until this finding has cleared: the running replicas write the missing records back. " +
			"See docs/library/restore-database.md.",
	},
	string(cluster.ReasonStrangers): {
		meaning: "The replicas skip those rows, and write back the logouts that the database then lacks.",
		do: "Keep the replicas running. The log names the rows. Find out who else writes to rescind_log, and revoke " +
			"that right.",
	},
}
