package config

import "rescind/internal/base/defaults"

// OneTime holds the settings of the section one-time.
type OneTime struct {
	Strict                bool
	Buckets               int
	Replicas              int
	DangerouslyAssumeSync bool
	OnDoubleUse           string
}

func oneTimeRows(c *Config) []setting {
	return []setting{
		row("one-time.strict", false, onOff(&c.OneTime.Strict),
			"set to true to enable strict one-time tokens, for which JetStream on the servers in nats.url decides which use "+
				"is the first; a database always decides that itself"),
		row("one-time.buckets", defaults.Buckets, number(&c.OneTime.Buckets, 1, defaults.MaxBuckets),
			"number of JetStream buckets for strict one-time tokens, 1 to 64; must be the same on all nodes, and cannot "+
				"change while the buckets exist"),
		row("one-time.replicas", 1, replicas(&c.OneTime.Replicas),
			"number of JetStream replicas of each bucket: 1, 3 or 5"),
		row("one-time.dangerously-assume-sync", false, onOff(&c.OneTime.DangerouslyAssumeSync),
			"set to true to confirm that every server in nats.url sets sync_interval: always; Rescind cannot check this, "+
				"and if it is false, a power failure can let a token be used twice"),
		row("one-time.on-double-use", "report", choice(&c.OneTime.OnDoubleUse, "report", "end-session"),
			"what to do when two nodes accepted the same one-time token in mode available: report, or end-session (also "+
				"revoke the token's session)"),
	}
}
