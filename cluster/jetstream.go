package cluster

import (
	"fmt"

	"rescind/cluster/internal/jetstream"
	"rescind/cluster/internal/store"
	"rescind/internal/storage/durable"
)

// SharedLog configures a node without a disk. The revocations are stored in one JetStream stream on the servers of
// Config.NATS, and all nodes of the cluster share that stream. The node joins as a new member at every start, and
// stores no revocations in Config.DataDir. No revocation is lost if all nodes stop at the same time.
//
// A revocation is durable as soon as the stream has stored it. The ack level then only says how many nodes must
// already enforce the revocation.
type SharedLog struct {
	Stream   string // The stream's name. Empty means "rescind-log-" followed by the cluster's name.
	Domain   string // The stream's JetStream domain. Empty means the servers' own domain.
	Replicas int    // The number of servers that hold a newly created stream: 1, 3 or 5. 0 means 1.
	MaxBytes int64  // The size at which a newly created stream refuses more records. 0 means 1 GiB.

	// DangerouslyAssumeSync allows NATS servers that are not embedded in a node. Each server must be configured with
	// sync_interval: always, which the node cannot verify. Without that setting, a power failure can lose acknowledged
	// revocations.
	DangerouslyAssumeSync bool
}

func (n *Node) openJetStream(d Drivers, settings store.Settings) (store.Store, error) {
	cfg := n.cfg
	sealers, err := cfg.sealers("shared log")
	if err != nil {
		return store.Store{}, err
	}
	k := durable.StoreKeys{Check: cfg.keyCheck(), LegacyCheck: cfg.legacyKeyCheck(), Sealers: sealers, Ring: cfg.ring()}
	stream, err := d.OpenStream(cfg, n.natsClientURL(), k, n.log)
	if err != nil {
		return store.Store{}, fmt.Errorf("open %w", err)
	}
	return jetstream.Open(settings, stream, nodeForStore{n}), nil
}
