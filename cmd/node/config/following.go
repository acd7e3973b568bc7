package config

import (
	"errors"
	"strings"
	"time"

	"rescind/follow/stream"
	"rescind/internal/loopback"
)

// Follow says whom a node follows, and who may follow it.
type Follow struct {
	Parents []string // host:port or dns+name:port; empty: this node keeps revocations itself
	Listen  string   // host:port; empty: nobody follows this node
	KeyFile string   // empty: derived from the cluster's key

	Max       int           // followers; positive
	Snapshots int           // at a time; 0: one for each processor
	MaxAge    time.Duration // positive

	Writes          string // "allow" or "refuse"
	WritesPerSecond int    // 0: no bound
}

// OwnMaxLifetime returns tokens.max-lifetime, or 0 on a follower that leaves the lifetime to its parent.
func (c *Config) OwnMaxLifetime() time.Duration {
	if len(c.Follow.Parents) > 0 && !c.Given("tokens.max-lifetime") {
		return 0
	}
	return c.Tokens.MaxLifetime
}

func followRows() []setting {
	return []setting{
		row("cluster.follow", "", parents(),
			"members or relays that this node follows, host:port or dns+name:port: it holds the revocations in memory "+
				"and keeps none, so it needs no folder; a list, or separated by commas; the flag may be repeated"),
		row("follow.listen", "", text(func(c *Config) *string { return &c.Follow.Listen }, optional(listenAddr)),
			"host:port at which nodes with cluster.follow follow this one, TCP; empty: none does").own(),
		row("follow.key-file", "", text(func(c *Config) *string { return &c.Follow.KeyFile }, anyText),
			"of a node with cluster.follow: file with the line that `rescind keys follower` prints, which can't "+
				"pose as a member; empty: derived from cluster.key-file").own(),
		row("follow.max", "1000", count(func(c *Config) *int { return &c.Follow.Max }),
			"how many nodes may follow this one; others ask elsewhere"),
		row("follow.snapshots", "0", number(func(c *Config) *int { return &c.Follow.Snapshots }, 0),
			"how many of them are sent all revocations at a time; 0: one for each processor"),
		row("follow.max-age", "15m",
			duration(func(c *Config) *time.Duration { return &c.Follow.MaxAge }, time.Second, 0),
			"after about that time a follower chooses again whom it follows, so that new members get some"),
		row(
			"follow.writes",
			"allow",
			text(func(c *Config) *string { return &c.Follow.Writes }, oneOf("allow", "refuse")),
			"what followers revoke or use up: allow or refuse",
		),
		row(
			"follow.writes-per-second",
			"0",
			number(func(c *Config) *int { return &c.Follow.WritesPerSecond }, 0),
			"how much of that this node makes durable for all followers together, one of which may have a quarter; 0: no bound",
		),
	}
}

func parents() codec {
	return codec{
		store: func(c *Config, v value) error {
			names := listOf(v)
			for _, a := range names {
				if stream.CheckAddress(a) != nil {
					return errors.New("host:port or dns+name:port, of the members' follow.listen")
				}
			}
			c.Follow.Parents = names
			return nil
		},
		show: func(c *Config) any { return c.Follow.Parents },
	}
}

// following refuses settings that have no effect on a follower, such as those of gossip:
// whoever wrote them expects a member.
func (r *reading) following(c *Config) {
	bad := func(key, want string) { r.bad(key, r.values[key], want) }
	if len(c.Follow.Parents) == 0 {
		if c.Follow.KeyFile != "" {
			bad(
				"follow.key-file",
				"leave it out, or set cluster.follow: a node that keeps revocations has cluster.key-file",
			)
		}
		return
	}
	for key, set := range map[string]bool{
		"gossip.bind": c.Gossip.Bind != "", "nats.url": c.NATS.URL != "", "nats.embedded": c.NATS.Embedded != "",
		"cluster.members": len(c.Cluster.Members) > 0, "cluster.bootstrap": c.Cluster.Bootstrap,
	} {
		if set {
			bad(key, "leave it out with cluster.follow: a follower is not a member")
		}
	}
	if c.Store.Kind == "jetstream" {
		bad("store.kind", "leave it out with cluster.follow: a follower keeps no revocations")
	}
	if c.Follow.KeyFile != "" && c.Cluster.KeyFile != "" {
		bad("follow.key-file", "use it or cluster.key-file; with the former alone this node can't pose as a member")
	}
	if c.Follow.KeyFile == "" && c.Cluster.KeyFile == "" {
		for _, a := range c.Follow.Parents {
			if !loopback.Is(strings.TrimPrefix(a, "dns+")) {
				bad(
					"cluster.follow",
					"beyond loopback, set follow.key-file to a file with what `rescind keys follower` prints",
				)
				break
			}
		}
	}
}
