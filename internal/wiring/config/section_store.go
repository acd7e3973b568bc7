package config

import (
	"slices"
	"time"

	"rescind"
	"rescind/cluster"
	"rescind/internal/base/defaults"
	"rescind/internal/wiring/dburl"
	"rescind/internal/wiring/settingtext"
)

// Data holds the settings of the section data.
type Data struct {
	Dir string
}

func dataRows(c *Config) []setting {
	return []setting{
		row("data.dir", "", text(&c.Data.Dir, anyText),
			"data directory in which this node stores revocations and undelivered events; each node needs its own; "+
				"required with store.kind disk, and must be unset with memory", perNode),
	}
}

// Store holds the settings of the section store.
type Store struct {
	Kind                  string
	URL, URLFile          string    // of the database, for rescind serve
	EmptyUntil            time.Time // zero: every new list has a start time
	Stream                string    // empty: rescind-log- and the cluster's name
	Domain                string    // JetStream domain; empty: the servers' own
	Replicas              int
	MaxBytes              int64 // 0: 1 GiB
	DangerouslyAssumeSync bool
}

func storeRows(c *Config) []setting {
	return []setting{
		row("store.kind", "disk", choice(&c.Store.Kind, "disk", "jetstream", "memory", "sql"),
			"where revocations are stored: disk (in data.dir), sql (in a PostgreSQL, MySQL or MariaDB database), jetstream "+
				"(in one shared stream on the servers in nats.url) or memory (only in the running nodes; if all of them "+
				"stop, users must log in again); for auto.Open the default is sql with guard.Config.DB, and otherwise "+
				"memory unless data.dir is set"),
		row("store.url", "", single(&c.Store.URL, dburl.Redact, optional(databaseURL)),
			"URL of the database, such as postgres://user:password@host/name or mysql://...; it makes sql the default "+
				"store.kind; an empty value is an error unless store.kind is set; the password is never printed",
			perNode, notAuto),
		row("store.url-file", "", text(&c.Store.URLFile, anyText),
			"file with the URL of the database, instead of store.url; each new connection reads the file, so the login "+
				"can change without a restart", perNode, notAuto),
		row("store.empty-until", "", emptyUntil(&c.Store.EmptyUntil),
			"only for the first deployment: a time in RFC 3339 form, days after the rollout (in memory, minutes) and "+
				"at most seven days ahead; a list that has started before then accepts the tokens that already exist, so "+
				"after the loss of a list this setting undoes logouts"),
		row("store.stream", "", text(&c.Store.Stream, optional(settingtext.Name)),
			"name of the JetStream stream; the default is rescind-log- followed by cluster.name", ofStream),
		row("store.domain", "", text(&c.Store.Domain, optional(settingtext.Name)),
			"JetStream domain of the stream and of the buckets of strict one-time tokens, needed if nats.url points to leaf "+
				"nodes; if unset, the servers' own domain is used"),
		row("store.replicas", 1, replicas(&c.Store.Replicas),
			"number of JetStream replicas of the stream: 1, 3 or 5; applies only when the stream is created", ofStream),
		row("store.max-bytes", showSize(defaults.StreamBytes), size(&c.Store.MaxBytes, 1<<20),
			"maximum size of the stream, such as 512MiB; a full stream refuses new revocations; applies only when the "+
				"stream is created", ofStream),
		row("store.dangerously-assume-sync", false, onOff(&c.Store.DangerouslyAssumeSync),
			"set to true to confirm that every server in nats.url sets sync_interval: always; Rescind cannot check this, "+
				"and if it is false, a power failure can lose acknowledged revocations", ofStream),
	}
}

func emptyUntil(field *time.Time) codec {
	show := func(until time.Time) string {
		if until.IsZero() {
			return ""
		}
		return until.Format(time.RFC3339Nano)
	}
	return single(field, show, settingtext.EmptyUntil.Parse)
}

// InMemory reports whether the node is a member with the memory store.
func (c *Config) InMemory() bool { return c.Store.Kind == "memory" && len(c.Follow.Parents) == 0 }

// memoryStore applies the defaults of the memory store, and refuses what that store cannot be combined with.
func (r *reading) memoryStore(c *Config) {
	if !c.InMemory() {
		return
	}
	c.Data.Dir = ""
	servesStale := c.Checks.OnStale == settingtext.ServeStale
	// These two values are for Print. The node gets zero for a setting that was not given, and applies its own default.
	if !c.Given("revocations.ack") {
		c.Revocations.Ack = defaults.AckInMemory
		if !servesStale {
			c.Revocations.Ack = rescind.AckMajority
		}
	}
	if !c.Given("cluster.forget-after") {
		c.Cluster.ForgetAfter = defaults.ForgetAfterInMemory(c.Checks.MaxStaleness, servesStale)
	}
	r.refuseWithMemory(c)
}

// refuseWithMemory refuses what the memory store cannot be combined with, beyond the conflicts of package rules.
func (r *reading) refuseWithMemory(c *Config) {
	if slices.ContainsFunc(c.Tokens.Issuers, func(i Issuer) bool { return len(i.PublishStatus) > 0 }) {
		r.refuse("tokens.issuers",
			"remove publish-status, or use a store.kind other than memory: readers of a status list"+cluster.NoStartTime)
	}
	if c.Events.ReceiversFile != "" {
		r.refuse("events.receivers-file", cluster.NotWithMemory+"undelivered events are kept on disk")
	}
	if c.Issuer.RotateEvery != 0 {
		r.refuse("issuer.rotate-every", cluster.NotWithMemory+"rotation writes issuer.keys-file")
	}
	for _, s := range c.differences(defaultConfig()) {
		if s.is(ofStream) && r.parsed(s.Key) {
			r.refuse(s.Key, "remove it, or set store.kind to jetstream: the memory store has no stream")
		}
	}
}
