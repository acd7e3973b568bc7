package engine

import (
	"context"
	"errors"
	"reflect"
	"sync/atomic"

	"rescind"
	"rescind/gossip"
	"rescind/internal/network/delivery"
	"rescind/internal/recordfmt"
)

// counters counts events since the node started. The whole node shares one instance, which is safe for concurrent use.
type counters struct {
	Counts[atomic.Uint64]
	// nextVersion counts the messages from nodes that speak the next protocol version. It serves only to limit how
	// often such messages are logged.
	nextVersion atomic.Uint64

	accepted [recordfmt.NumScopes]atomic.Uint64 // The revocations that this node accepted, by scope.

	revokeRefused, consumeDenied refusals
}

// countRevokeError counts a refused revocation. It ignores a nil error. It also ignores rescind.ErrUnconfirmed, which
// means that the revocation is in effect but too few peers have acknowledged it.
func (c *counters) countRevokeError(err error) {
	if err != nil && !errors.Is(err, rescind.ErrUnconfirmed) {
		c.revokeRefused.count(err)
	}
}

// countFirstDelivery counts records that one transport delivered before any other transport did. The parameter via is
// the name of that transport.
func (c *counters) countFirstDelivery(via string, records int) {
	switch via {
	case delivery.ViaEpidemic:
		c.FirstByEpidemic.Add(uint64(records))
		fallthrough
	case "gossip":
		c.FirstByGossip.Add(uint64(records))
	default:
		c.FirstByNATS.Add(uint64(records))
	}
}

// countSent updates the counters for an outgoing message. Only requests for missing records, requests for snapshots and
// anti-entropy messages are counted.
func (c *counters) countSent(b gossip.Body, bytes int) {
	switch b.(type) {
	case *gossip.RangeRequest:
		c.Repairs.Add(1)
	case *gossip.StateRequest:
		c.StateRequests.Add(1)
	case *gossip.Compare, *gossip.Supply:
		c.CompareBytes.Add(uint64(bytes))
	}
}

// snapshot returns the current value of every counter in Counts.
func (c *counters) snapshot() (now Counters) {
	from, to := reflect.ValueOf(&c.Counts).Elem(), reflect.ValueOf(&now).Elem()
	for i := range from.NumField() {
		to.Field(i).SetUint(from.Field(i).Addr().Interface().(*atomic.Uint64).Load())
	}
	return now
}

// reason classifies why a revocation or a use of a one-time token was rejected.
type reason uint8

const (
	reasonInvalid   reason = iota
	reasonUsed             // the one-time token was already used
	reasonRevoked          // the one-time token is revoked, or older than the list
	reasonUndecided        // JetStream could not decide whether this is the token's first use
	reasonFull             // the node has reached a limit such as Config.MaxRevocations
	reasonNotReady         // the node is still loading, or its clock is wrong
	reasonIsolated         // no peer has been reachable for Config.ForgetAfter
	reasonStale            // the node may be too far behind its peers, and Config.RejectStale is set
	reasonClosed
	reasonTimeout // the caller's context ended before the write was durable
	reasonFailed  // a storage failure or any other error
	numReasons
)

var reasonNames = [numReasons]string{
	"invalid", "used", "revoked", "undecided", "full", "not_ready", "isolated", "stale", "closed", "timeout", "failed",
}

// reasonOf classifies the error of a rejected request. Do not pass ErrUnconfirmed. That error is not a rejection: the
// revocation is in effect, and lacks only acknowledgements from peers.
func reasonOf(err error) reason {
	_, invalid := errors.AsType[*rescind.InvalidError](err)
	switch {
	case invalid, errors.Is(err, rescind.ErrStrictOff), errors.Is(err, rescind.ErrMemberTooOld):
		return reasonInvalid
	case errors.Is(err, rescind.ErrConsumed):
		return reasonUsed
	case errors.Is(err, rescind.ErrRevoked), errors.Is(err, rescind.ErrPredated):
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

// refused returns the refusals of revocations and of one-time tokens, by reason.
func (c *counters) refused() Refused {
	return Refused{
		Revocations: c.revokeRefused.snapshot(reasonInvalid, reasonFull, reasonNotReady, reasonIsolated, reasonClosed,
			reasonTimeout, reasonFailed),
		Uses: c.consumeDenied.snapshot(reasonInvalid, reasonUsed, reasonRevoked, reasonUndecided, reasonFull,
			reasonNotReady, reasonIsolated,
			reasonStale, reasonClosed, reasonTimeout, reasonFailed),
	}
}
