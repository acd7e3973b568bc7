package cluster

import (
	"fmt"
	"slices"
)

// Features says which features a member is configured with. A [Config] and the settings of a server are both checked
// in this form, so they refuse the same combinations.
type Features struct {
	Name    string   // empty if it is not known yet
	Members []string // empty in an open cluster

	Memory, DataDir, SharedLog, SQL, HasKey             bool
	Bootstrap, Followers, RefuseIsolated, StrictOneTime bool
	Gossip, NATS, NATSURL, EmbeddedNATS                 bool

	DiskStore      bool // The member keeps its list in its data directory.
	DefaultOnStale bool // checks.on-stale is auto.
}

// Conflict is a combination of features that is refused, in the words of both kinds of configuration.
type Conflict struct {
	found       bool
	Key, Advice string // the setting to change, and how
	InGo        string // the error for a cluster.Config
}

// NotWithMemory starts the advice for a setting that the memory store refuses, and NoStartTime ends one of the reasons.
const (
	NotWithMemory = "remove it, or use a store.kind other than memory: "
	NoStartTime   = " cannot know the start time of a list in memory, and would accept logged-out tokens after a " +
		"restart of all nodes"
)

// Conflicts returns all conflicts among the features of m.
func (m Features) Conflicts() []Conflict {
	const (
		memory       = "Config.Memory cannot be combined with "
		shareLog     = "set nats.url to the NATS servers that all nodes share, also on a node that embeds one"
		shareBuckets = "set nats.url to the NATS server that all nodes share, also on the node that embeds it"
	)
	named := len(m.Members) > 0 && !m.Memory
	ownServer := m.Gossip && m.NATS && !m.NATSURL // Each node would store on its own server, unseen by its peers.
	isOpenWithDisks := m.DiskStore && len(m.Members) == 0 && (m.Gossip || m.NATS)
	needsGivenKey := "gossip.join"
	if m.EmbeddedNATS {
		needsGivenKey = "nats.embedded"
	}
	return slices.DeleteFunc([]Conflict{
		{m.Memory && m.DataDir, "data.dir",
			"remove it, or set store.kind to disk: the memory store writes nothing to disk; if a container image sets " +
				"RESCIND_DATA_DIR, set that variable to an empty value",
			memory + "Config.DataDir, because a node has one store; remove one of them"},
		{m.Memory && len(m.Members) > 0, "cluster.members", NotWithMemory + "named members need disks",
			memory + "Config.Members, which needs disks; remove Members, or use Config.DataDir"},
		{m.Memory && m.Bootstrap, "cluster.bootstrap",
			NotWithMemory + "a node in memory starts a list by itself if it finds no peer",
			memory + "Config.Bootstrap, because the first replica starts the list by itself; remove Bootstrap"},
		{m.Memory && m.Followers, "follow.listen", NotWithMemory + "followers and readers of the feed" + NoStartTime,
			memory + "Config.Followers, because a follower does not know the list's start time; run the followers as " +
				"replicas, or use Config.DataDir or Config.SharedLog"},
		{m.Memory && m.StrictOneTime && m.EmbeddedNATS, "nats.embedded",
			NotWithMemory + "with one-time.strict, the embedded server stores on disk",
			memory + "Config.OneTime on an embedded NATS server, which would write to disk; set Config.NATS.URL to " +
				"separate servers, and remove Config.NATS.Embed"},

		{m.SQL && (m.Memory || m.DataDir || m.SharedLog), "store.kind", "use one store",
			"Config.SQL cannot be combined with Memory, DataDir or SharedLog, because a node has one store; remove one"},
		{m.SQL && !m.HasKey, needsGivenKey,
			"it cannot use the key that the database stores. If replicas without this database are running, keep it and " +
				"their RESCIND_CLUSTER_KEY or cluster.key-file until the rollout has ended, or their logouts are lost; the " +
				"database's list needs that key afterwards too. Otherwise remove it: the replicas find each other in the " +
				"database, and nats.url needs no key. To keep it with a stored key, follow \"Move to a given key\" in " +
				"docs/library/database.md",
			"Config.SQL needs Config.Key, which encrypts the rows; keep the key of any earlier replicas, or their logouts " +
				"are lost; for a new list, use 32 random bytes, or LoadKey"},
		{m.SQL && named, "cluster.members", "remove it: with a database, the members register there",
			"Config.Members cannot be combined with SQL, where the members register in the database; remove one of them"},
		{m.SQL && m.StrictOneTime, "one-time.strict", "remove it: the database decides strict one-time tokens",
			"Config.OneTime cannot be combined with SQL, where the database decides strict one-time tokens; remove OneTime"},

		{m.SharedLog && !m.NATS, "store.kind", shareLog,
			"Config.SharedLog needs Config.NATS: the stream is on NATS servers that all nodes share"},
		{m.SharedLog && ownServer, "store.kind", shareLog,
			"with Config.SharedLog, set Config.NATS.URL to the servers that all nodes share, even on a node that embeds one"},

		{named && m.Name != "" && !slices.Contains(m.Members, m.Name), "cluster.members",
			"add this node (" + m.Name + ") to the list; to run it as a follower instead, remove this setting and set " +
				"cluster.follow",
			"Config.Members does not name " + m.Name + ", this node: add it, or set cluster.follow (in Go: package follower)"},
		{named && m.SharedLog, "cluster.members", "remove it when store.kind is jetstream: JetStream provides the quorum",
			"Config.Members cannot be combined with SharedLog, where JetStream provides the quorum; remove one of them"},
		{named && m.RefuseIsolated, "revocations.isolated",
			"remove it when cluster.members is set: unreachable members are then never forgotten",
			"Config.RefuseIsolated cannot be combined with Members, which never forgets an unreachable member; remove " +
				"RefuseIsolated"},
		{named && len(m.Members) > 1 && !m.Gossip && !m.NATS, "cluster.members",
			"set gossip.join or nats.url, so that the members can reach each other",
			fmt.Sprintf("Config.Members names %d nodes and there is neither Gossip nor NATS to reach them", len(m.Members))},
		{isOpenWithDisks && m.DefaultOnStale, "cluster.members",
			"list all nodes with disks, even if this is the only one: without that list, a node with gossip or NATS cannot " +
				"tell whether it is cut off. To keep an open cluster, set checks.on-stale to serve (a node that is cut off " +
				"then accepts logged-out tokens) or to reject (all nodes then answer 503 while one is unreachable)",
			"Config.DataDir with Gossip or NATS needs Config.Members, without which a node cannot tell whether it is cut " +
				"off; to keep an open cluster, set ServeStale (a node that is cut off then accepts logged-out tokens) or " +
				"RejectStale (all nodes then refuse checks while one is unreachable)"},

		{m.StrictOneTime && !m.NATS, "one-time.strict", shareBuckets,
			"Config.OneTime needs Config.NATS: strict one-time tokens are decided by a NATS server that all nodes share"},
		{m.StrictOneTime && ownServer, "one-time.strict", shareBuckets,
			"with Config.OneTime, set Config.NATS.URL to the server that all nodes share, even on the node that embeds it; " +
				"with separate servers, a token could be accepted twice"},
	}, func(c Conflict) bool { return !c.found })
}
