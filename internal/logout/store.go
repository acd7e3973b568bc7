package logout

import (
	"context"
	"errors"
	"sync"

	"rescind"
)

// Revoker stores revocations.
type Revoker interface {
	Revoke(context.Context, rescind.Revocation, rescind.Ack) (rescind.Receipt, error)
}

// Store stores the revocations of one logout: first those in before, then main with ack. It returns the receipt of
// main, and an error unless all records are stored.
//
// The records of before need no acknowledgement of their own. A node's revocations are numbered and held without a
// gap, so a node that acknowledges main has them too. Store attempts main even if a record of before fails, unless that
// record is invalid. A follower keeps a failed record and delivers it later. Without main, that record would refuse the
// token that has to retry the logout.
func Store(
	ctx context.Context, n Revoker, ack rescind.Ack, main rescind.Revocation, before ...rescind.Revocation,
) (rescind.Receipt, error) {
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
	if _, invalid := errors.AsType[*rescind.InvalidError](failure); invalid {
		return rescind.Receipt{}, failure
	}
	receipt, err := n.Revoke(ctx, main, ack)
	if failure != nil {
		return rescind.Receipt{}, failure
	}
	return receipt, err
}

// Stored reports whether a revocation that ended with err is durable on at least one member.
func Stored(err error) bool { return err == nil || errors.Is(err, rescind.ErrUnconfirmed) }
