package cluster

import (
	"cmp"
	"context"
	"errors"
)

// Open starts a node and returns when the node is ready. A node is ready when it has loaded its storage and one of
// the following is true:
//
//   - It has synchronised with a peer.
//   - It is configured to have no peers, or it is the first node of its cluster.
//   - It has Config.SQL, and neither seeds nor NATS.
//   - It has reached no peer within Config.JoinTimeout, but may answer checks from its own data directory, which was
//     fully synchronised in an earlier run.
//
// Replicas that come and go should use Config.SQL, or Config.Memory, for which [Memory] describes readiness. With a
// data directory, they have four things to consider:
//
//   - Config.DataDir must survive a restart of all members, or their revocations are lost.
//   - The DNS name in Gossip.Join must list replicas that are not ready yet. Otherwise no replica finds another at a
//     cold start, and Open does not return. In Kubernetes, set publishNotReadyAddresses on the headless Service.
//   - Without Config.Members, a killed replica stays in the member list for Config.ForgetAfter. Until then, the ack
//     levels "all" and "majority" may wait for it, and RejectStale refuses checks.
//   - Without Config.Members, Revoke by default succeeds once this node alone has stored the record; see Config.Ack.
//
// ctx applies only to the wait. If ctx ends first, Open closes the node, and the error says what the node was
// waiting for.
func Open(ctx context.Context, cfg Config) (*Node, error) { return cfg.Drivers.Open(ctx, cfg) }

// Start is like [Open], but returns without waiting for the node to be ready. Use it to serve something in the
// meantime, such as a readiness probe. Until the node is ready, Check returns rescind.Unknown for every token that
// the node does not know to be revoked.
func Start(cfg Config) (*Node, error) { return cfg.Drivers.Start(cfg) }

// Validate returns the error that Start would return for c, and starts nothing.
func (c Config) Validate() error { return c.Drivers.Validate(c) }

// checkSupports returns an error if c needs a driver that d lacks.
func (d Drivers) checkSupports(c Config) error {
	var transports, stores error
	if (c.Gossip != nil && d.OpenMemberlist == nil) || (c.NATS != nil && d.OpenNATS == nil) {
		transports = errors.New("cluster: gossip and NATS need drivers; set Config.Drivers to transports.Drivers(nil)")
	}
	hasDisk := c.DataDir != "" && c.needsDataDir()
	if (hasDisk && d.OpenDisk == nil) || (c.usesJetStream() && d.OpenStream == nil && d.OpenBuckets == nil) {
		stores = errors.New("cluster: a data directory and JetStream need drivers; set Config.Drivers to drivers.All")
	}
	return cmp.Or(stores, transports)
}
