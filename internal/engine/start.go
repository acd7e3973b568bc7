package engine

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"rescind/gossip"
)

// parts opens what differs between the two ways to start a node. It is an interface so that the linker drops the code
// of the way that a program does not use, such as the other stores and the followers' server.
type parts interface {
	// openStorage sets n.store. It runs before the node's components exist.
	openStorage(n *Node) error

	// connect starts everything that listens or dials, apart from the storage.
	connect(n *Node) error
}

// StartOnDatabase starts a node that has Config.SQL, and does not wait until it is ready. The node needs no Drivers,
// because it has no transport and no followers.
func StartOnDatabase(cfg Config) (*Node, error) {
	if cfg.SQL == nil || !cfg.isStandalone() || cfg.Followers != nil {
		return nil, errors.New("a node without drivers needs Config.SQL, and can have no Gossip, NATS or Followers")
	}
	return start(cfg, databaseOnly{})
}

type databaseOnly struct{}

func (databaseOnly) openStorage(n *Node) (err error) {
	n.database, err = openDatabaseStorage(n.cfg, n.log)
	n.store = n.database
	return err
}

func (databaseOnly) connect(*Node) error { return nil }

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
	return start(cfg, d)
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
		err = databaseOnly{}.openStorage(n)
	case cfg.SharedLog != nil:
		n.store, err = d.openLogStorage(cfg, n.natsServer.clientURL(cfg), n.log)
	default:
		n.store, err = d.openDiskStorage(cfg, n.log)
	}
	return err
}

// connect starts the transports and, if configured, the JetStream buckets for one-time tokens and the listener for
// followers.
func (d Drivers) connect(n *Node) error {
	n.loop.stepCore = (*gossip.Core).Step
	n.loop.submitReads = n.loop.readers.submit

	natsURL := n.natsServer.clientURL(n.cfg)
	if err := n.network.open(d, natsURL); err != nil {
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
	return n.feed.listen(n.set, n.store, n.followerRequests(), n.log)
}
