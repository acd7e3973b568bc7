package cluster

import (
	"context"
	"errors"
	"sync/atomic"

	"rescind"
)

// reason classifies why a revocation or a use of a one-time token was rejected.
type reason uint8

const (
	reasonInvalid   reason = iota
	reasonUsed             // the one-time token was already used
	reasonRevoked          // the one-time token is revoked
	reasonUndecided        // the store could not decide whether this use is the first
	reasonFull             // the node has reached a limit such as Config.MaxRevocations
	reasonNotReady         // the node is still loading, or its clock is wrong
	reasonIsolated         // no peer has been reachable for Config.ForgetAfter
	reasonStale            // the node is stale and Config.RejectStale is set
	reasonClosed
	reasonTimeout // the caller's context ended before the write was durable
	reasonFailed  // a storage failure or any other error
	numReasons
)

var reasonNames = [numReasons]string{
	"invalid", "used", "revoked", "undecided", "full", "not_ready", "isolated", "stale", "closed", "timeout", "failed",
}

// reasonOf classifies the error of a rejected request. Do not pass ErrUnconfirmed, which is not a rejection because
// the revocation is in effect.
func reasonOf(err error) reason {
	_, invalid := errors.AsType[*rescind.InvalidError](err)
	switch {
	case invalid, errors.Is(err, rescind.ErrStrictOff), errors.Is(err, rescind.ErrMemberTooOld):
		return reasonInvalid
	case errors.Is(err, rescind.ErrConsumed):
		return reasonUsed
	case errors.Is(err, rescind.ErrRevoked):
		return reasonRevoked
	case errors.Is(err, rescind.ErrUndecided):
		return reasonUndecided
	case errors.Is(err, rescind.ErrFull):
		return reasonFull
	case errors.Is(err, rescind.ErrNotReady):
		return reasonNotReady
	case errors.Is(err, rescind.ErrIsolated):
		return reasonIsolated
	case errors.Is(err, rescind.ErrStale):
		return reasonStale
	case errors.Is(err, rescind.ErrClosed):
		return reasonClosed
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled):
		return reasonTimeout
	default:
		return reasonFailed
	}
}

// refusals counts rejected requests by reason. It is safe for concurrent use.
type refusals [numReasons]atomic.Uint64

func (r *refusals) count(err error) { r[reasonOf(err)].Add(1) }

// snapshot returns the counts for the given reasons, keyed by name. It includes counts of 0.
func (r *refusals) snapshot(which ...reason) map[string]uint64 {
	counts := make(map[string]uint64, len(which))
	for _, one := range which {
		counts[reasonNames[one]] = r[one].Load()
	}
	return counts
}

func (n *Node) refused() Refused {
	c := &n.counters
	return Refused{
		Revocations: c.revokeRefused.snapshot(reasonInvalid, reasonFull, reasonNotReady, reasonIsolated, reasonClosed,
			reasonTimeout, reasonFailed),
		Uses: c.consumeDenied.snapshot(reasonInvalid, reasonUsed, reasonRevoked, reasonUndecided, reasonFull,
			reasonNotReady, reasonIsolated,
			reasonStale, reasonClosed, reasonTimeout, reasonFailed),
	}
}
