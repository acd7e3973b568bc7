package nodeapi

import (
	"context"
	"errors"
	"sync"

	"rescind"
)

// Revoker holds revocations. *cluster.Node and *follower.Node implement it.
type Revoker interface {
	// Revoke returns once the revocation is durable here and on as many other nodes
	// as were asked for. If ctx ends between the two, it returns the receipt together
	// with rescind.ErrUnconfirmed.
	Revoke(context.Context, rescind.Revocation, rescind.Ack) (rescind.Receipt, error)
}

// Store stores the revocations of one logout: first those in before, then main with ack. It returns the receipt of
// main, and an error unless all records are stored.
//
// The records of before need no acknowledgement of their own. A node's revocations are numbered and held without a
// gap, so a node that acknowledges main has them too. Store attempts main even if a record of before fails, unless that
// record is invalid. Many providers never retry, and a follower keeps a failed record and delivers it later.
func Store(
	ctx context.Context, n Revoker, ack rescind.Ack, main rescind.Revocation, before ...rescind.Revocation,
) (rescind.Receipt, error) {
	failure := StoreBefore(ctx, n, before)
	return StoreMain(ctx, n, ack, main, failure)
}

// StoreMain is the second step of [Store]. failure is the result of the first step, [StoreBefore].
func StoreMain(
	ctx context.Context, n Revoker, ack rescind.Ack, main rescind.Revocation, failure error,
) (rescind.Receipt, error) {
	if _, invalid := errors.AsType[*rescind.InvalidError](failure); invalid {
		return rescind.Receipt{}, failure
	}
	receipt, err := n.Revoke(ctx, main, ack)
	if failure != nil {
		return rescind.Receipt{}, failure
	}
	return receipt, err
}

// StoreBefore stores the records that precede the main record of a logout, and returns the first failure.
func StoreBefore(ctx context.Context, n Revoker, before []rescind.Revocation) error {
	var (
		first   sync.WaitGroup // at once, so that they share a commit
		failed  sync.Once
		failure error
	)
	for _, rev := range before {
		first.Go(func() {
			if _, err := n.Revoke(ctx, rev, rescind.AckLocal); !Stored(err) {
				failed.Do(func() { failure = err })
			}
		})
	}
	first.Wait()
	return failure
}

// Stored reports whether a revocation that ended with err is durable on at least one member.
func Stored(err error) bool { return err == nil || errors.Is(err, rescind.ErrUnconfirmed) }

// Superseded is the warning in the receipt of a decision that has lost to a later one. Followers recognize it in their
// parents' receipts, so the text is part of their protocol.
const Superseded = "A later suspension or reinstatement of the subject is in effect, and stays in effect."

// WasNotSuspended is the warning in the receipt of a reinstatement that has found no suspension.
const WasNotSuspended = "The subject was not suspended, as far as this node knows."

// MaxVersions is how many versions a check accepts in one header.
const MaxVersions = 8

// WithPurpose returns a Revoker that sets the given purpose on each revocation, and then passes it to n.
func WithPurpose(n Revoker, purpose Purpose) Revoker {
	return withPurpose{node: n, purpose: purpose}
}

type withPurpose struct {
	node    Revoker
	purpose Purpose
}

func (w withPurpose) Revoke(ctx context.Context, rev rescind.Revocation, ack rescind.Ack) (rescind.Receipt, error) {
	rev.Purpose = w.purpose
	return w.node.Revoke(ctx, rev, ack)
}
