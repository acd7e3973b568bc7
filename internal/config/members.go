package config

import (
	"errors"
	"slices"

	"rescind"
)

// members reads the names of cluster.members. Their order says nothing.
func members() codec {
	return codec{
		store: func(c *Config, v value) error {
			names := listOf(v)
			slices.Sort(names)
			if n := len(names); n != 0 && n != 1 && (n < 3 || n > 9) || len(slices.Compact(slices.Clone(names))) != n ||
				slices.ContainsFunc(names, func(s string) bool { return len(s) > 64 }) {
				return errors.New("1 node name, or 3 to 9 different names, each of at most 64 bytes")
			}
			c.Cluster.Members = names
			return nil
		},
		show: func(c *Config) any { return c.Cluster.Members },
	}
}

// namedMembers checks what goes with cluster.members.
func (r *reading) namedMembers(c *Config) {
	if len(c.Cluster.Members) == 0 || c.InMemory() {
		return
	}
	bad := func(key, want string) { r.bad(key, r.values[key], want) }
	if c.Node.Name != "" && !slices.Contains(c.Cluster.Members, c.Node.Name) {
		bad("cluster.members",
			"add this node ("+c.Node.Name+
				") to the list; to run it as a follower instead, remove this setting and set cluster.follow")
	}
	if c.Store.Kind == "jetstream" {
		bad("cluster.members", "remove it when store.kind is jetstream: JetStream provides the quorum")
	}
	if c.Revocations.Isolated == "refuse" {
		bad("revocations.isolated", "remove it when cluster.members is set: unreachable members are then never forgotten")
	}
	if len(c.Cluster.Members) > 1 && c.Gossip.Bind == "" && c.NATS.URL == "" && c.NATS.Embedded == "" {
		bad("cluster.members", "set gossip.join or nats.url, so that the members can reach each other")
	}
	if c.sources["revocations.ack"] == "default" {
		c.Revocations.Ack = rescind.AckMajority
		c.sources["revocations.ack"] = "from cluster.members"
	}
}
