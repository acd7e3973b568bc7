package cluster

// This file has the methods that change the list.

import (
	"context"

	"rescind"
)

// Revoke revokes the tokens that rev covers. This node rejects those tokens at once, even before Revoke returns. Revoke
// returns nil once the revocation is stored on this node and on as many other nodes as ack requires.
//
// With Config.Memory, if neither ack nor Config.Ack names a level, Revoke also waits up to 250 ms until every ready
// replica that this node knows enforces the revocation. Receipt.Missing names those that have not acknowledged it. A
// node with a store waits in the same way for the replicas in memory that run beside it.
//
// With Config.SQL, Revoke also waits up to 400 ms until every replica enforces the revocation, unless ack or Config.Ack
// names rescind.AckLocal. A replica that neither gossip nor the database reaches in time enforces it later. Revoke does
// not wait like that to advance a rescind.Counter, or to record a refresh for a guard or an issuer.
//
// Revoke waits for the other nodes until ctx ends, or for five seconds if ctx has no deadline. If too few nodes have
// acknowledged by then, the error is rescind.ErrUnconfirmed and the receipt lists those that have. The revocation then
// stays in effect and keeps replicating.
//
// These errors mean that the revocation was not accepted:
//
//   - *rescind.InvalidError, rescind.ErrFull, rescind.ErrIsolated and rescind.ErrClosed.
//   - rescind.ErrNotReady: the storage is still loading, or this machine's clock is wrong.
//   - rescind.ErrUnavailable: the node's disk has failed.
//
// In two cases the outcome is unknown. The first is that ctx ends before this node has stored the revocation. The
// second is that Config.SharedLog or Config.SQL is unreachable (rescind.ErrUnavailable) or full (rescind.ErrFull). The
// revocation is then in effect here and replicates, but may never be stored.
//
// Calling Revoke again is always safe, and repeats any work that is unfinished.
func (n *Node) Revoke(ctx context.Context, rev rescind.Revocation, ack rescind.Ack) (rescind.Receipt, error) {
	return n.engine().Revoke(ctx, rev, ack)
}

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
	return n.engine().Consume(ctx, t, mode)
}

// Suspend refuses all tokens of a subject, including those that are issued later, until the suspension ends or
// [Node.Reinstate] lifts it. Like Revoke, it waits for the acknowledgements that ack requires. The receipt's
// IssuedBefore is the end of the suspension.
//
// Suspend returns the same errors as Revoke. A node that is not ready returns rescind.ErrNotReady. If a reader of the
// feed does not enforce suspensions, Suspend succeeds and the receipt has a warning.
func (n *Node) Suspend(ctx context.Context, s rescind.Suspension, ack rescind.Ack) (rescind.Receipt, error) {
	return n.engine().Suspend(ctx, s, ack)
}

// Reinstate lifts the suspension of a subject. It waits for the same acknowledgements and returns the same errors as
// Revoke. Tokens that were issued up to the receipt's IssuedBefore stay refused. If the subject is not suspended,
// Reinstate revokes no token, and the receipt has a warning. Its record is then kept only while an earlier suspension
// may still arrive; see docs/library/bans.md.
func (n *Node) Reinstate(ctx context.Context, r rescind.Reinstatement, ack rescind.Ack) (rescind.Receipt, error) {
	return n.engine().Reinstate(ctx, r, ack)
}
