package config

// Store says where revocations are kept.
type Store struct {
	Kind                  string // "disk" or "jetstream"
	Stream                string // empty: rescind-log- and the cluster's name
	Domain                string // JetStream domain; empty: the servers' own
	Replicas              int    // 1, 3 or 5
	MaxBytes              int64  // 0: 1 GiB
	DangerouslyAssumeSync bool
}

// storeRows are the settings of section store.
func storeRows() []setting {
	return []setting{
		row("store.kind", "disk", text(func(c *Config) *string { return &c.Store.Kind }, oneOf("disk", "jetstream")),
			"where revocations are stored: disk (in data.dir) or jetstream (in one shared stream on the servers in "+
				"nats.url, so that nodes need no disk)"),
		row("store.stream", "", text(func(c *Config) *string { return &c.Store.Stream }, optional(clusterName)),
			"name of the JetStream stream; the default is rescind-log- followed by cluster.name"),
		row("store.domain", "", text(func(c *Config) *string { return &c.Store.Domain }, optional(clusterName)),
			"JetStream domain of the stream and of the buckets of strict one-time tokens, needed if nats.url points to "+
				"leaf nodes; if unset, the servers' own domain is used"),
		row("store.replicas", "1", replicas(func(c *Config) *int { return &c.Store.Replicas }),
			"number of JetStream replicas of the stream: 1, 3 or 5; applies only when the stream is created"),
		row("store.max-bytes", "1GiB", size(func(c *Config) *int64 { return &c.Store.MaxBytes }, 1<<20),
			"maximum size of the stream, such as 512MiB; a full stream refuses new revocations; applies only when the "+
				"stream is created"),
		row("store.dangerously-assume-sync", "false",
			onOff(func(c *Config) *bool { return &c.Store.DangerouslyAssumeSync }),
			"set to true to confirm that every server in nats.url sets sync_interval: always; Rescind cannot check this, "+
				"and if it is false, a power failure can lose acknowledged revocations"),
	}
}

// sharedStore refuses a stream without servers that all nodes share.
func (r *reading) sharedStore(c *Config) {
	shared := c.NATS.URL != "" || c.NATS.Embedded != "" && c.Gossip.Bind == ""
	if c.Store.Kind == "jetstream" && !shared {
		r.bad("store.kind", r.values["store.kind"],
			"set nats.url to the NATS servers that all nodes share, also on a node that embeds one")
	}
}
