package config

import (
	"errors"
	"slices"
	"time"

	"rescind/gossip"
	"rescind/internal/base/defaults"
	"rescind/internal/wiring/settingtext"
)

// Node holds the settings of the section node.
type Node struct {
	Name string // empty: the host's name
}

// Cluster holds the settings of the section cluster, except for cluster.follow, which is in [Follow].
type Cluster struct {
	Name                     string
	JoinTimeout, ForgetAfter time.Duration
	Bootstrap                bool     // the first node of a new cluster
	Alone                    bool     // the node is meant to have no peers
	MaxMembers               int      // of an open cluster
	KeyFile                  string   // empty: KeyVariable, or loopback addresses only
	TransportKeysFile        string   // empty: messages are encrypted with KeyFile's key
	Members                  []string // names; empty: an open cluster
}

func clusterRows(c *Config) []setting {
	return []setting{
		row("node.name", "", text(&c.Node.Name, anyText),
			"name of this node, unique in the cluster; the default is the host name", perNode),
		sharedRow(settingtext.ClusterName, &c.Cluster.Name, verbatim,
			"name of the cluster, the same on all nodes: 1 to 64 letters, digits, - and _"),
		sharedRow(settingtext.KeyFile, &c.Cluster.KeyFile, verbatim,
			"file with the cluster key (32 bytes in base64); rotate it with 'rescind keys cluster'; the variable "+
				KeyVariable+" can hold the key instead; without a key, a database stores one, and with any other "+
				"store only loopback addresses are allowed", perNode),
		row("cluster.transport-keys-file", "", text(&c.Cluster.TransportKeysFile, anyText),
			"file with the keys that encrypt messages between nodes, one per line, each 32 bytes in base64; the first key "+
				"encrypts and all keys decrypt; reloaded when it changes; if unset, the cluster key is used",
			live, perNode).membersOnly(betweenMembers),
		row("cluster.members", "", listOf(&c.Cluster.Members, "names", memberNames),
			"names of the members that store revocations, including this node: 1, or 3 to 9, as a list, comma-separated or "+
				"in repeated flags; must be the same on all members; acknowledgements and staleness are based on a majority "+
				"of them; if unset, every node that joins is a member; setting or unsetting it needs a restart", live),
		row("cluster.join-timeout", defaults.JoinTimeout, duration(&c.Cluster.JoinTimeout, positive, unbounded),
			"how long a starting node looks for a peer").membersOnly(betweenMembers),
		row("cluster.bootstrap", false, onOff(&c.Cluster.Bootstrap),
			"set to true on the first node of a new cluster, so that it becomes ready with an empty data directory even if "+
				"no seed answers; ignored once the node has met a member; with cluster.members, it lets a majority of the "+
				"members bootstrap the cluster, on the first start only", perNode),
		row("cluster.alone", false, onOff(&c.Cluster.Alone),
			"set to true if no second node ever runs; a node without a database, seeds, NATS or a parent does not start "+
				"otherwise", perNode),
		row("cluster.max-members", defaults.MaxMembers, number(&c.Cluster.MaxMembers, 2, defaults.MaxOpenMembers),
			"maximum number of members if cluster.members is unset and there is no database; further nodes are refused; "+
				"run nodes that only check tokens as followers (cluster.follow), which cost far less",
		).membersOnly(betweenMembers),
		row("cluster.forget-after", defaults.ForgetAfter, duration(&c.Cluster.ForgetAfter, positive, unbounded),
			"how long an unreachable member still counts toward staleness and acknowledgements; with store.kind memory only "+
				"toward staleness and the majority; the default is 30s with a database; in memory it is checks.max-staleness "+
				"plus 2s, at most 30s, or 30s under checks.on-stale serve", live).membersOnly(betweenMembers),
	}
}

const betweenMembers = "it concerns the traffic between members; set it on the members"

// memberNames checks the names of cluster.members, and sorts them because their order means nothing.
func memberNames(names []string) ([]string, error) {
	slices.Sort(names)
	if len(names) > 0 && gossip.CheckMembers(names) != nil {
		return nil, errors.New("1 node name, or 3 to 9 different names, each of at most 64 bytes")
	}
	return names, nil
}
