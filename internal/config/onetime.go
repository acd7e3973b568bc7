package config

import (
	"errors"
	"strconv"
	"strings"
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
			"set to true to enable strict one-time tokens, for which JetStream on the servers in nats.url decides which "+
				"use is the first"),
		row("one-time.buckets", "4", between(func(c *Config) *int { return &c.OneTime.Buckets }, 1, 64),
			"number of JetStream buckets for strict one-time tokens, 1 to 64; must be the same on all nodes, and cannot "+
				"change after the first use"),
		row("one-time.replicas", "1", replicas(func(c *Config) *int { return &c.OneTime.Replicas }),
			"number of JetStream replicas of each bucket: 1, 3 or 5"),
		row("one-time.dangerously-assume-sync", "false",
			onOff(func(c *Config) *bool { return &c.OneTime.DangerouslyAssumeSync }),
			"set to true to confirm that every server in nats.url sets sync_interval: always; Rescind cannot check this, "+
				"and if it is false, a power failure can let a token be used twice"),
		row("one-time.on-double-use", "report",
			text(func(c *Config) *string { return &c.OneTime.OnDoubleUse }, oneOf("report", "end-session")),
			"what to do when two nodes accepted the same one-time token in mode available: report, or end-session (also "+
				"revoke the token's session)"),
	}
}

// onOff is true or false.
func onOff(field func(*Config) *bool) codec {
	return codec{
		store: func(c *Config, v value) error {
			on, ok := parseBool(v.text)
			if !ok {
				return errors.New("true or false")
			}
			*field(c) = on
			return nil
		},
		show: func(c *Config) any { return strconv.FormatBool(*field(c)) },
	}
}

// parseBool reads true or false in any letter case.
func parseBool(text string) (on, ok bool) {
	on = strings.EqualFold(text, "true")
	return on, on || strings.EqualFold(text, "false")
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
