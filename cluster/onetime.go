package cluster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"rescind"
	"rescind/filter"
	"rescind/internal/base/telemetry"
	"rescind/internal/protocol/nodeapi"
	"rescind/internal/replica"
)

// Consume accepts a one-time token whose signature and times the caller has verified. For the first use, it returns nil
// once this node has stored the use, or in strict mode with Config.SQL, once the database has. The use then replicates,
// and each node refuses the token as soon as the use arrives there. Consume identifies a token that has no jti claim in
// the same way as Revoke does.
//
// In the mode rescind.Available, this node accepts the token if it knows of no earlier use. Two nodes can therefore
// each accept the token before they learn of each other's use. They detect that afterwards; see [DoubleUse]. In the
// mode rescind.Strict, at most one use succeeds in the whole cluster, and none succeeds while JetStream, or the
// database of Config.SQL, is unavailable.
//
// Use the same mode for all tokens of one kind. An Available use makes no claim in JetStream or in the database, so a
// later Strict use on another node succeeds unless the earlier use has already replicated.
//
// In the mode rescind.Strict, t may also name the value of a [rescind.Counter].
//
// The errors are rescind.ErrConsumed, ErrRevoked, ErrUndecided, ErrStrictOff, ErrStale (see Config.MaxStaleness),
// ErrPredated, *rescind.InvalidError, and those of Revoke. The outcome is unknown if the error is
// ErrUndecided, if ctx ends, or if the disk fails. The token may then be permanently consumed although no call
// succeeded. The exception is an error that also matches rescind.ErrNotConsumed: the token is then still unused.
func (n *Node) Consume(ctx context.Context, t rescind.Token, mode rescind.Mode) error {
	return n.oneTime.countResult(n.oneTime.consume(ctx, t, mode))
}

// HasStrictMode reports whether the node is configured for the mode rescind.Strict.
func (n *Node) HasStrictMode() bool { return n.oneTime.strict != nil }

// oneTimeTokens decides whether a use of a one-time token is the first.
//
// It guarantees that this node accepts each token at most once, and reports success only after the use is stored.
// In strict mode, a claimStore extends the guarantee to the whole cluster. All methods are safe for concurrent use.
type oneTimeTokens struct {
	state    *nodeState
	set      *filter.Set
	replica  *replica.Replica
	records  *recordSet
	writer   *writer
	counters *counters
	log      *slog.Logger
	uses     *useLog

	name             string // This node's name.
	revokeDoubleUsed bool   // A copy of Config.RevokeDoubleUsed.
	onDoubleUse      func(DoubleUse)

	strict  claimStore    // This is nil if strict mode is off.
	buckets *strictClaims // This is the same store as strict if Config.OneTime is set, and otherwise nil.

	pending atomic.Int64 // The number of uses that have asked for capacity and are not in the set yet.
}

// claimStore decides for the whole cluster which use of a token, or which claim of a counter's value, is the first. It
// is strictClaims for JetStream, and tableClaims for Config.SQL.
type claimStore interface {
	// claim and claimCounter return nil for the first claim, and rescind.ErrConsumed for a later one.
	claim(ctx context.Context, p pendingUse) error
	claimCounter(ctx context.Context, counter rescind.Record) error

	// storesUses reports whether a successful claim has stored the use for all nodes.
	storesUses() bool
}

// pendingUse is a validated request to consume a token.
type pendingUse struct {
	start  time.Time // The time of the request.
	mode   rescind.Mode
	use    rescind.Use
	record rescind.Record // The record that marks the token as consumed.

	// legacyDigest is the token's digest as release 0.1 computed it. Only strict mode needs it. It is zero
	// if the request came from a follower that did not include this digest.
	legacyDigest rescind.Digest

	// session is the record that revokes the token's session if the token turns out to have been used twice. It is zero
	// if there is no session to revoke.
	session rescind.Record
}

// checkAccepting returns nil if the node may accept a use in the given mode now.
func (o *oneTimeTokens) checkAccepting(mode rescind.Mode) error {
	if mode == rescind.Strict && o.strict == nil {
		return rescind.ErrStrictOff
	}
	return o.state.checkAccepting()
}

// useAt returns a rescind.Use which says that this node consumed a one-time token at the given time.
func (o *oneTimeTokens) useAt(now time.Time) rescind.Use {
	return rescind.Use{At: rescind.MillisOf(now), Node: o.uses.node}
}

func (o *oneTimeTokens) consume(ctx context.Context, t rescind.Token, mode rescind.Mode) (err error) {
	if !mode.Valid() {
		return &rescind.InvalidError{Field: "mode", Problem: "must be available or strict"}
	}
	if err := o.checkAccepting(mode); err != nil {
		return err
	}
	p := pendingUse{start: time.Now(), mode: mode, use: o.useAt(o.state.now())}
	if p.record, err = o.replica.UseRecord(&t, p.use); err != nil {
		return err
	}
	if err := o.replica.Usable(&t, p.record.Digest); err != nil {
		return err
	}
	if mode == rescind.Strict && t.Session != "" {
		session := o.set.Digest(rescind.Key{Scope: rescind.ScopeSID, Issuer: t.Issuer, ID: t.Session})
		if counter, ok := claimedCounter(mode, session, t.IssuedAt, p.record.ExpiresAt); ok {
			return o.strict.claimCounter(ctx, counter)
		}
	}
	if o.revokeDoubleUsed {
		p.session = o.replica.SessionRecord(&t, o.state.now())
	}
	if mode == rescind.Strict {
		p.legacyDigest, _ = o.set.LegacyDigest(rescind.Key{Scope: rescind.ScopeJTI, Issuer: t.Issuer, ID: t.ID})
	}
	return o.commit(ctx, p)
}

// claimedCounter returns the record of the counter value that a use claims, given the token's session and times. ok is
// false for the use of an ordinary token. See rescind.Counter.
func claimedCounter(
	mode rescind.Mode, session rescind.Digest, issuedAt, expiresAt rescind.Millis,
) (counter rescind.Record, ok bool) {
	counter = rescind.Record{Digest: session, IssuedBefore: issuedAt, ExpiresAt: expiresAt}
	_, ok = counter.Counter()
	return counter, ok && mode == rescind.Strict
}

// commit records p as the token's first use in the set and in the storage, or fails if the token is already used.
//
// commit waits for the storage even if a claim has already decided the use. Not waiting would save a round trip, but
// other replicas would accept the used token for longer.
func (o *oneTimeTokens) commit(ctx context.Context, p pendingUse) error {
	if err := o.accept(ctx, p); err != nil {
		return err
	}
	kind := localWrite
	if nodeapi.IsUrgentUse(ctx) {
		kind = urgentUseWrite
	}
	err := o.writer.persist(ctx, p.start, p.record, kind)
	if p.mode == rescind.Strict && o.strict.storesUses() {
		return nil // The claim's row has stored the use, so an error would only waste the token.
	}
	return err
}

// keepFirstUse stores the use that has won a claim at another node, unless this node knows that use.
func (w *writer) keepFirstUse(ctx context.Context, use rescind.Record, log *slog.Logger) {
	if _, changed := w.records.merge(use); changed {
		if err := w.persist(ctx, time.Now(), use, localWrite); err != nil {
			log.Warn("could not store locally that a one-time token was used on another node; its claim still refuses "+
				"further uses", "error", err)
		}
	}
}

var errTooManyUses = fmt.Errorf("%w for one-time tokens, DPoP proofs and client assertions, because any remaining "+
	"capacity is kept for logouts; the token has not been consumed", rescind.ErrFull)

// accept adds the use to the set. In strict mode, it first claims the token in the claimStore, where only one claim in
// the cluster can succeed. A claim cannot be undone, so accept checks the set's capacity before it.
func (o *oneTimeTokens) accept(ctx context.Context, p pendingUse) error {
	others := int(o.pending.Add(1)) - 1
	defer o.pending.Add(-1)
	if !o.set.TakesAuxiliary(others) {
		if _, held := o.set.Lookup(p.record.Digest); !held {
			return errTooManyUses
		}
	}
	if p.mode == rescind.Strict {
		if err := o.strict.claim(ctx, p); err != nil {
			return err
		}
	}
	own := &ownUse{use: p.use}
	if o.revokeDoubleUsed {
		own.session = p.session
	}
	return o.records.addUse(p.record, own, p.mode)
}

// countResult updates the counters for the result of a use, and returns err unchanged.
func (o *oneTimeTokens) countResult(err error) error {
	if err != nil {
		o.counters.consumeDenied.count(err)
	}
	switch {
	case err == nil:
		o.counters.Consumed.Add(1)
	case errors.Is(err, rescind.ErrConsumed), errors.Is(err, rescind.ErrRevoked), errors.Is(err, rescind.ErrPredated):
		o.counters.ConsumeRefused.Add(1)
	case errors.Is(err, rescind.ErrUndecided):
		if o.buckets != nil {
			signal(o.buckets.probeNow) // The failed claim may mean that the buckets do not work.
		}
		if c := o.counters.ConsumeUndecided.Add(1); telemetry.ShouldLog(c) {
			o.log.Warn("could not decide whether a strict one-time token was already used", "error", err, "so_far", c)
		}
	}
	return err
}
