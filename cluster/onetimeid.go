package cluster

import (
	"context"
	"fmt"
	"time"

	"rescind"
)

// Strict one-time tokens are decided by one store. Where nats.url names two
// servers that are not a cluster, there are two, and each would let a token be used.
// So nodes tell each other which one they ask: its identity travels as a record
// like any other, under a key that no token has. Records merge by maximum, so
// whoever finds another identity than that of its own store decides nothing until
// that record has lapsed.

const (
	// storeLives is how long a node's word counts; each renews it well before.
	storeLives = 10 * time.Minute
	renewStore = time.Minute
)

// storeKey names the record of a turn. An issuer of tokens is a URL or a name of its own.
func storeKey(turn uint64) rescind.Key {
	key := rescind.Key{Scope: rescind.ScopeJTI, Issuer: "rescind.invalid/one-time", ID: "store"}
	if turn > 0 {
		key.ID += fmt.Sprint(" ", turn)
	}
	return key
}

// storeRecord returns the digest of the record that counts. Whoever has the cluster's key can write one that outlives
// every node's word, and nothing takes that back: then it is the next turn's.
func (n *Node) storeRecord() rescind.Digest {
	for {
		turn := n.storeTurn.Load()
		d := n.set.Digest(storeKey(turn))
		held, found := n.set.Lookup(d)
		if !found || held.ExpiresAt <= rescind.MillisOf(n.cfg.Now().Add(storeLives+rescind.MaxClockSkew)) {
			return d
		}
		if n.storeTurn.CompareAndSwap(turn, turn+1) {
			n.storeTold.Store(0) // others are told under the new name
		}
	}
}

// oneStore returns nil if no node has said lately that it asks another store than
// this node does, and has a majority of the nodes know which one that is.
func (n *Node) oneStore(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, ackTimeout)
	defer cancel()
	id, err := n.onetime.Identity(ctx)
	if err != nil {
		return fmt.Errorf("%w: %w", rescind.ErrNotConsumed, err)
	}
	if err := n.sameStore(id); err != nil {
		return fmt.Errorf("%w: %w", rescind.ErrNotConsumed, err)
	}
	now := steady()
	last := time.Duration(n.storeTold.Load())
	if last != 0 && now-last < renewStore {
		return nil
	}
	// Past the limit: it is one record, and who consumes makes more.
	until := rescind.MillisOf(n.cfg.Now().Add(storeLives))
	record, _ := n.set.Merge(rescind.Record{Digest: n.storeRecord(), IssuedBefore: id, ExpiresAt: until})
	w := newAckWaiter(time.Now(), rescind.AckMajority, n.listed())
	if err := n.propose(ctx, record, w); err != nil {
		return err
	}
	if err := n.await(ctx, w); err != nil {
		return fmt.Errorf("%w: too few nodes have confirmed which JetStream store decides on one-time tokens: "+
			"%w", rescind.ErrNotConsumed, err)
	}
	n.storeTold.Store(int64(now))
	if err := n.sameStore(id); err != nil {
		return fmt.Errorf("%w: %w", rescind.ErrNotConsumed, err)
	}
	return nil
}

// sameStore compares with what this node was told.
func (n *Node) sameStore(id rescind.Millis) error {
	held, found := n.set.Lookup(n.storeRecord())
	if !found || held.IssuedBefore == id || held.ExpiresAt < rescind.MillisOf(n.cfg.Now()) {
		return nil
	}
	return fmt.Errorf("another node uses a different JetStream store (%x; this node uses %x): nats.url must name "+
		"the same server or NATS cluster on all nodes; if the buckets were recreated, wait for %v",
		held.IssuedBefore, id, storeLives)
}
