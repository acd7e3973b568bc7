package logout

import (
	"context"
	"errors"
	"slices"
	"sync"

	"rescind"
)

// Store stores the revocations of one logout: first those in before, then main with ack. It returns the receipt of
// main, and an error unless all records are stored.
//
// The records of before need no acknowledgement of their own. A node's revocations are numbered and held without a
// gap, so a node that acknowledges main has them too. Store attempts main even if a record of before fails, unless that
// record is invalid. Many providers never retry, and a follower keeps a failed record and delivers it later.
func Store(
	ctx context.Context, n Node, ack rescind.Ack, main rescind.Revocation, before ...rescind.Revocation,
) (rescind.Receipt, error) {
	return storeMain(ctx, n, ack, main, storeBefore(ctx, n, before))
}

// storeBefore stores the records that precede the main record of a logout, and returns the first failure.
func storeBefore(ctx context.Context, n Node, before []rescind.Revocation) error {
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

// storeMain stores the main record of a logout. failure is the result of storeBefore.
func storeMain(
	ctx context.Context, n Node, ack rescind.Ack, main rescind.Revocation, failure error,
) (rescind.Receipt, error) {
	if isInvalid(failure) {
		return rescind.Receipt{}, failure
	}
	receipt, err := n.Revoke(ctx, main, ack)
	if failure != nil {
		return rescind.Receipt{}, failure
	}
	return receipt, err
}

// explainer is a Node that can look records up.
type explainer interface {
	Explain(rescind.Token) []rescind.Finding
}

// inEffect reports whether the node holds all the revocations in memory. If the node holds them although the call to
// store them has failed, it will still deliver them to the members.
func (s *Service) inEffect(revs []rescind.Revocation) bool {
	node, ok := s.Node.(explainer)
	return ok && !slices.ContainsFunc(revs, func(r rescind.Revocation) bool {
		named := rescind.Token{Issuer: r.Issuer, ID: r.ID, Session: r.ID, Subject: r.ID}
		if !r.IssuedBefore.IsZero() {
			named.IssuedAt = rescind.MillisOf(r.IssuedBefore)
		}
		return !slices.ContainsFunc(node.Explain(named), func(f rescind.Finding) bool {
			return f.Scope == r.Scope && f.Covers
		})
	})
}

// Stored reports whether a revocation that ended with err is durable on at least one member.
func Stored(err error) bool { return err == nil || errors.Is(err, rescind.ErrUnconfirmed) }
