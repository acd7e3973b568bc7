package config

import (
	"errors"
	"strconv"
)

// OneTime says how one-time tokens are used up.
type OneTime struct {
	Strict                bool
	Buckets               int // 1 to 64
	Replicas              int // 1, 3 or 5
	DangerouslyAssumeSync bool
	OnDoubleUse           string // "report" or "end-session"
}

// oneTimeRows are the settings of section one-time.
func oneTimeRows() []setting {
	return []setting{
		row("one-time.strict", "false", onOff(func(c *Config) *bool { return &c.OneTime.Strict }),
			"let strict one-time tokens be used, which the servers in nats.url decide about with JetStream: true "+
				"or false"),
		row("one-time.buckets", "4", between(func(c *Config) *int { return &c.OneTime.Buckets }, 1, 64),
			"over how many JetStream buckets strict one-time tokens are spread, 1 to 64; the same on every node, "+
				"and fixed once one was used"),
		row("one-time.replicas", "1", replicas(func(c *Config) *int { return &c.OneTime.Replicas }),
			"servers that hold each bucket: 1, 3 or 5"),
		row("one-time.dangerously-assume-sync", "false",
			onOff(func(c *Config) *bool { return &c.OneTime.DangerouslyAssumeSync }),
			"true: every server in nats.url has sync_interval: always, which it does not tell; if one has not, a "+
				"power failure can let a token be used twice"),
		row("one-time.on-double-use", "report",
			text(func(c *Config) *string { return &c.OneTime.OnDoubleUse }, oneOf("report", "end-session")),
			"what to do about a token that two nodes accepted in mode available: report, or end-session"),
	}
}

// onOff is true or false.
func onOff(field func(*Config) *bool) codec {
	return codec{
		store: func(c *Config, v value) error {
			if v.text != "true" && v.text != "false" {
				return errors.New("true or false")
			}
			*field(c) = v.text == "true"
			return nil
		},
		show: func(c *Config) any { return strconv.FormatBool(*field(c)) },
	}
}

// replicas is a number of servers that JetStream can hold something on.
func replicas(field func(*Config) *int) codec {
	return amongCounts(field, "1, 3 or 5", func(n int) bool { return n == 1 || n == 3 || n == 5 })
}

// oneStore refuses strict one-time tokens without a server that all nodes share:
// two nodes that each ask their own would accept one token twice. A follower asks its members.
func (r *reading) oneStore(c *Config) {
	shared := c.NATS.URL != "" || c.NATS.Embedded != "" && c.Gossip.Bind == ""
	if c.OneTime.Strict && !shared && len(c.Follow.Parents) == 0 {
		r.bad("one-time.strict", r.values["one-time.strict"],
			"set nats.url to the NATS server that all nodes share, also on the node that embeds it")
	}
}
