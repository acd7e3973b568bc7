package cluster

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"rescind"
	"rescind/internal/network/delivery"
)

// Open starts a node and returns when the node is ready; see [rescind/cluster.Open].
func (d Drivers) Open(ctx context.Context, cfg Config) (*Node, error) {
	n, err := d.Start(cfg)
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

// Start is like [Drivers.Open], but returns without waiting for the node to be ready.
func (d Drivers) Start(cfg Config) (*Node, error) {
	if err := d.Validate(cfg); err != nil {
		return nil, err
	}

	isAckConfigured := cfg.Ack != rescind.AckDefault
	cfg, err := cfg.withDefaults()
	if err != nil {
		return nil, err
	}
	n := newNode(cfg)
	cfg.logKeyRotation(n.log)
	if n.natsServer, err = startEmbeddedNATS(cfg, n.log); err != nil { // That server may hold the store.
		return nil, err
	}
	b, err := d.openBackend(n)
	if err != nil {
		n.natsServer.close()
		return nil, err
	}
	n.assemble(b)
	n.writer.isAckConfigured.Store(isAckConfigured)
	if err := b.connect(d); err != nil {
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
func (n *Node) connect(d Drivers, admit admitFunc) error {
	n.network.admit = admit
	natsURL := n.natsServer.clientURL(n.cfg)
	if err := n.network.open(d, delivery.Node(n.backend.Identity().Origin), natsURL); err != nil {
		return err
	}
	if n.cfg.OneTime != nil {
		buckets, err := d.openStrictClaims(n.cfg, natsURL, n.set, n.records, n.writer, n.log)
		if err != nil {
			return err
		}
		n.oneTime.strict, n.oneTime.buckets = buckets, buckets
	}
	if n.cfg.Followers == nil {
		return nil
	}
	return n.feed.listen(d, n.followerRequests(), n.log)
}
