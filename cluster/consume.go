package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"rescind"
	"rescind/gossip/transport"
	"rescind/internal/keys"
	"rescind/internal/natsconn"
	"rescind/internal/recordfmt"
	"rescind/internal/storage/onetime"
	"rescind/internal/telemetry"
)

// Consume uses up a one-time token whose signature and times have been
// verified. It returns nil for the first use, once that is on this node's disk,
// and spreads it; from then on checks refuse the token, on each node as soon as
// the use has arrived there. A token without a jti is named as in Revoke.
//
// With rescind.Available the first use is the first that this node knows of.
// Two nodes may each accept one while neither has heard of the other's; that is
// found out when the uses meet, see DoubleUse. With rescind.Strict at most one
// use in the cluster succeeds, and none where the shared store can't decide.
// Use one mode for one kind of token: strict uses know of available ones only
// what has arrived.
//
// Errors: rescind.ErrConsumed, ErrRevoked, ErrUndecided, ErrStrictOff,
// ErrStale where stale checks are rejected, those of Revoke, and
// *rescind.InvalidError. After ErrUndecided, the end of ctx or a failed disk the
// token may have been consumed although no request was let through; nothing restores it.
// An ErrUndecided that also matches rescind.ErrNotConsumed has left the token as it was.
func (n *Node) Consume(ctx context.Context, t rescind.Token, mode rescind.Mode) error {
	return n.countUse(n.consume(ctx, t, mode))
}

// countUse counts what became of a use, and returns it.
func (n *Node) countUse(err error) error {
	if err != nil {
		n.counters.consumeDenied.count(err)
	}
	switch {
	case err == nil:
		n.counters.Consumed.Add(1)
	case errors.Is(err, rescind.ErrConsumed), errors.Is(err, rescind.ErrRevoked):
		n.counters.ConsumeRefused.Add(1)
	case errors.Is(err, rescind.ErrUndecided):
		n.strict.useFailed()
		if c := n.counters.ConsumeUndecided.Add(1); telemetry.ShouldLog(c) {
			n.log.Warn("could not decide whether a strict one-time token was already used", "error", err, "so_far", c)
		}
	}
	return err
}

func (n *Node) consume(ctx context.Context, t rescind.Token, mode rescind.Mode) error {
	switch {
	case !mode.Valid():
		return &rescind.InvalidError{Field: "mode", Problem: "must be available or strict"}
	case mode == rescind.Strict && n.onetime == nil:
		return rescind.ErrStrictOff
	}
	if err := n.accepting(); err != nil {
		return err
	}
	start := time.Now()
	record, use, err := n.useOf(&t, n.cfg.Now())
	if err != nil {
		return err
	}
	if err := n.usable(t, record.Digest); err != nil {
		return err
	}
	var session rescind.Record
	if n.cfg.RevokeDoubleUsed {
		session = n.replica.SessionRecord(&t, n.cfg.Now())
	}
	var legacyDigest rescind.Digest
	if mode == rescind.Strict {
		legacyDigest, _ = n.set.LegacyDigest(rescind.Key{Scope: rescind.ScopeJTI, Issuer: t.Issuer, ID: t.ID})
	}
	return n.useUp(ctx, start, record, legacyDigest, use, session, mode)
}

// useUp makes a use of a token, which nobody here has used or revoked, the first one.
func (n *Node) useUp(
	ctx context.Context, start time.Time, record rescind.Record, legacyDigest rescind.Digest, use rescind.Use,
	session rescind.Record, mode rescind.Mode,
) (err error) {
	if mode == rescind.Strict {
		err = n.claim(ctx, record, legacyDigest, use)
	}
	if err == nil {
		record, err = n.enterUse(record, use, session, mode)
	}
	if err != nil {
		return err
	}
	return n.keepUse(ctx, start, record)
}

// useOf returns the record of a use of t on this node now.
func (n *Node) useOf(t *rescind.Token, now time.Time) (rescind.Record, rescind.Use, error) {
	use := rescind.Use{At: rescind.MillisOf(now), Node: n.useNode()}
	record, err := n.replica.UseRecord(t, use)
	return record, use, err
}

func (n *Node) usable(t rescind.Token, d rescind.Digest) error { return n.replica.Usable(&t, d) }

func (n *Node) useNode() uint32 { return recordfmt.NodeOf(n.store.Identity().Origin) }

// claim asks the shared store. A use that lost may be the first that this node
// hears of the winner's, whose node may have died before it could tell.
func (n *Node) claim(ctx context.Context, record rescind.Record, legacyDigest rescind.Digest, use rescind.Use) error {
	if err := n.oneStore(ctx); err != nil {
		return err
	}
	out, err := n.claimBoth(ctx, record, legacyDigest, use)
	if err != nil {
		return err
	}
	if out.Won {
		return nil
	}
	if out.Use != (rescind.Use{}) {
		record.IssuedBefore = out.Use.IssuedBefore()
		if _, changed := n.merge(record); changed {
			if err := n.keepUse(ctx, time.Now(), record); err != nil {
				n.log.Warn("could not store locally that a one-time token was used on another node; JetStream still has the "+
					"record", "error", err)
			}
		}
	}
	return rescind.ErrConsumed
}

// enterUse puts a use into the set, in mode Available only if there is none.
func (n *Node) enterUse(
	record rescind.Record, use rescind.Use, session rescind.Record, mode rescind.Mode,
) (rescind.Record, error) {
	n.uses.mu.Lock()
	defer n.uses.mu.Unlock()
	held, found := n.set.Lookup(record.Digest)
	other, used := held.Use()
	if mode == rescind.Available && used {
		return record, rescind.ErrConsumed
	}
	if mode == rescind.Available && found && held.IssuedBefore == rescind.Ever {
		return record, rescind.ErrRevoked
	}
	if mode == rescind.Available {
		if _, err := n.accept(record); err != nil {
			return record, err
		}
	} else {
		joined, _ := n.set.Merge(record) // the claim is won: the limit comes too late
		n.replica.Notify(joined, true)
	}
	n.uses.enterLocked(record.Digest, &ownUse{use: use, session: session})
	if used {
		n.meetLocked(record, other)
	}
	return record, nil
}

// keepUse makes a use durable here and spreads it.
func (n *Node) keepUse(ctx context.Context, start time.Time, record rescind.Record) error {
	w := newAckWaiter(start, rescind.AckLocal, nil)
	if err := n.propose(ctx, record, w); err != nil {
		return err
	}
	return n.await(ctx, w)
}

// checkOneTime refuses settings under which two nodes could ask two stores.
func (c Config) checkOneTime() error {
	switch {
	case c.OneTime == nil:
		return nil
	case c.NATS == nil:
		return errors.New("cluster: Config.OneTime needs Config.NATS: " +
			"strict one-time tokens are decided by a NATS server that all nodes share")
	case c.Gossip != nil && c.NATS.URL == "":
		return errors.New("cluster: with Config.OneTime, set Config.NATS.URL to the server that all nodes share, even " +
			"on the node that embeds it; with separate servers, a token could be accepted twice")
	}
	return nil
}

func (n *Node) openOneTime(nats transport.NATSConfig) error {
	c := n.cfg.OneTime
	if c == nil {
		return nil
	}
	domain := c.Domain
	if domain == "" && n.cfg.SharedLog != nil {
		domain = n.cfg.SharedLog.Domain
	}
	store, err := onetime.Open(onetime.Config{
		Cluster: n.cfg.Cluster, URL: nats.URL, Login: nats.Login,
		Domain: domain, Buckets: c.Buckets, Replicas: c.Replicas,
		SyncingServer: natsconn.SyncingServer, DangerouslyAssumeSync: c.DangerouslyAssumeSync,
		KeyCheck: keys.Check(keys.OfDigests(n.cfg.Key, n.cfg.Cluster)), Now: n.cfg.Now, Logger: n.log,
		Knows: func(d rescind.Digest) bool { _, found := n.set.Lookup(d); return found },
	})
	if err != nil {
		return fmt.Errorf("cluster: %w", err)
	}
	n.onetime = store
	n.strict.suspect = make(chan struct{}, 1)
	return nil
}
