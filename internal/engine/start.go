package engine

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"rescind"
	"rescind/internal/network/delivery"
	"rescind/internal/sessionstore"
)

// Open starts a node and returns when the node is ready; see [rescind/cluster.Open].
func (d Drivers) Open(ctx context.Context, cfg Config) (*Node, error) {
	n, err := d.Start(cfg)
	if err != nil {
		return nil, inGoTerms{err}
	}
	select {
	case <-n.Ready():
		return n, nil
	case <-n.Failed():
		return nil, errors.Join(inGoTerms{n.Err()}, n.Close())
	case <-ctx.Done():
		why := strings.Join(Words(n.Status().Reasons), "; ")
		err := fmt.Errorf("wait until node %s is ready: %w: %s", n.cfg.Name, context.Cause(ctx), why)
		return nil, errors.Join(inGoTerms{err}, n.Close())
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
	n := &Node{
		cfg: cfg, log: cfg.Logger.With("component", "rescind", "node", cfg.Name), started: steady(),
		counters: new(counters),
	}
	cfg.logKeyRotation(n.log)
	if err := d.openStorage(n); err != nil {
		n.natsServer.close()
		return nil, err
	}
	n.assemble()
	n.writer.isAckConfigured.Store(isAckConfigured)
	if err := d.connect(n); err != nil {
		return nil, errors.Join(err, n.release(context.Background()))
	}
	ctx, stop := context.WithCancel(context.Background())
	n.stop = stop
	n.running.Go(func() { n.run(ctx) })
	n.running.Go(func() { n.replica.Watches.Run(ctx) })
	n.running.Go(func() { n.oneTime.reporter.run(ctx) })
	return n, nil
}

// openStorage opens the storage that the node's settings select, after the embedded NATS server that may hold it.
func (d Drivers) openStorage(n *Node) (err error) {
	if n.natsServer, err = startEmbeddedNATS(n.cfg, n.log); err != nil {
		return err
	}
	switch cfg := n.cfg; {
	case cfg.Memory != nil:
		n.store = newMemoryStorage(cfg)
	case cfg.SQL != nil:
		sessionstore.Set(n, sessionstore.NewSQL(cfg.SQL, cfg.Cluster))
		n.database, err = openDatabaseStorage(cfg, n.log)
		n.store = n.database
	case cfg.SharedLog != nil:
		n.store, err = d.openLogStorage(cfg, n.natsServer.clientURL(cfg), n.log)
	default:
		n.store, err = d.openDiskStorage(cfg, n.log)
	}
	return err
}

// connect starts the transports and, if configured, the JetStream buckets for one-time tokens and the listener for
// followers. After an error, the caller must call n.release.
func (d Drivers) connect(n *Node) error {
	if n.database != nil {
		n.database.network = n.network
		n.oneTime.strict = databaseClaims{log: n.database.Log, writer: n.writer, logger: n.log}
		if !n.cfg.expectsPeers() { // There are no seeds to search.
			n.loop.publisher.takeover.obstacle.Store(new(""))
		}
	}

	natsURL := n.natsServer.clientURL(n.cfg)
	if err := n.network.open(d, delivery.Node(n.store.Identity().Origin), natsURL); err != nil {
		return err
	}
	if n.cfg.OneTime != nil {
		buckets, err := d.openStrictClaims(n.cfg, natsURL, n.set, n.records, n.writer, n.log)
		if err != nil {
			return err
		}
		n.oneTime.strict = buckets
	}
	if n.cfg.Followers == nil {
		return nil
	}
	return n.feed.listen(d, n.set, n.store, n.followerRequests(), n.log)
}
