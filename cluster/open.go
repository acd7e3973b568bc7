package cluster

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"rescind"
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
// waiting for. All statements of a node with Config.SQL keep the values of ctx, for the hooks of that pool.
func Open(ctx context.Context, cfg Config) (*Node, error) {
	cfg.SQLSetup.Opening = ctx
	n, err := Start(cfg)
	if err != nil {
		return nil, err
	}
	select {
	case <-n.Ready():
		return n, nil
	case <-n.Failed():
		return nil, errors.Join(n.Err(), n.Close())
	case <-ctx.Done():
		why := strings.Join(Words(n.Status().Reasons), "; ")
		err := fmt.Errorf("wait until node %s is ready: %w: %s", n.cfg.Name, context.Cause(ctx), why)
		return nil, errors.Join(err, n.Close())
	}
}

// Start is like [Open], but returns without waiting for the node to be ready. Use it to serve something in the
// meantime, such as a readiness probe. Until the node is ready, Check returns rescind.Unknown for every token that
// the node does not know to be revoked.
func Start(cfg Config) (*Node, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}

	isAckConfigured := cfg.Ack != rescind.AckDefault
	cfg, err := cfg.resolved()
	if err != nil {
		return nil, err
	}
	n := newNode(cfg)
	cfg.logKeyRotation(n.log)

	// The embedded NATS server starts before the store opens, because the store may be a stream on that server.
	if n.natsServer, err = startEmbeddedNATS(cfg, n.log); err != nil {
		return nil, err
	}
	s, err := n.openStore(cfg.Drivers)
	if err != nil {
		n.natsServer.close()
		return nil, err
	}

	n.assemble(&s)
	n.writer.isAckConfigured.Store(isAckConfigured)
	if err := n.connect(cfg.Drivers); err != nil {
		return nil, errors.Join(err, n.release(context.Background()))
	}

	ctx, stop := context.WithCancel(context.Background())
	n.stop = stop
	n.running.Go(func() { n.run(ctx) })
	n.running.Go(func() { n.replica.Watches.Run(ctx) })
	n.running.Go(func() { n.oneTime.reportDoubleUses(ctx) })
	return n, nil
}

// connect starts the transports and, if configured, the JetStream buckets for one-time tokens and the listener for
// followers. After an error, the caller must call n.release.
func (n *Node) connect(d Drivers) error {
	natsURL := n.natsClientURL()
	if err := n.network.open(d, n.store, natsURL); err != nil {
		return err
	}
	if n.cfg.OneTime != nil {
		buckets, err := d.openStrictClaims(n.cfg, natsURL, n.set, n.records, n.writer, n.log)
		if err != nil {
			return err
		}
		n.oneTime.strict, n.oneTime.buckets = buckets, buckets
	}
	if n.followers == nil {
		return nil
	}
	return n.followers.listen(d, n.followerRequests(), n.log)
}
