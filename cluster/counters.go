package cluster

import (
	"context"
	"errors"
	"reflect"
	"slices"
	"sync/atomic"

	"rescind"
	"rescind/gossip"
	"rescind/internal/network/delivery"
	"rescind/internal/protocol/recordfmt"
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

// refusalReason classifies why a revocation or a use of a one-time token was rejected.
type refusalReason struct {
	name          string
	matches       func(error) bool
	isOnlyForUses bool
}

// refusalReasons lists the keys of Refused. The first reason that matches an error applies.
var refusalReasons = [...]refusalReason{
	{name: "invalid", matches: isInvalidRequest},
	{name: "used", matches: isAnyOf(rescind.ErrConsumed), isOnlyForUses: true},
	{name: "revoked", matches: isAnyOf(rescind.ErrRevoked, rescind.ErrPredated), isOnlyForUses: true},
	{name: "undecided", matches: isAnyOf(rescind.ErrUndecided), isOnlyForUses: true},
	{name: "full", matches: isAnyOf(rescind.ErrFull)},
	{name: "not_ready", matches: isAnyOf(rescind.ErrNotReady)},
	{name: "isolated", matches: isAnyOf(rescind.ErrIsolated)},
	{name: "stale", matches: isAnyOf(rescind.ErrStale), isOnlyForUses: true},
	{name: "closed", matches: isAnyOf(rescind.ErrClosed)},
	{name: "timeout", matches: isAnyOf(context.DeadlineExceeded, context.Canceled)},
	{name: "failed", matches: func(error) bool { return true }}, // This is a storage failure or any other error.
}

func isInvalidRequest(err error) bool {
	_, isInvalid := errors.AsType[*rescind.InvalidError](err)
	return isInvalid || errors.Is(err, rescind.ErrStrictOff)
}

func isAnyOf(causes ...error) func(error) bool {
	return func(err error) bool {
		return slices.ContainsFunc(causes, func(cause error) bool { return errors.Is(err, cause) })
	}
}

// reasonOf returns the index in refusalReasons for the error of a rejected request. Do not pass ErrUnconfirmed. That
// error is not a rejection: the revocation is in effect, and lacks only acknowledgements from peers.
func reasonOf(err error) int {
	return slices.IndexFunc(refusalReasons[:], func(r refusalReason) bool { return r.matches(err) })
}

// refusals counts rejected requests by reason. It is safe for concurrent use.
type refusals [len(refusalReasons)]atomic.Uint64

func (r *refusals) count(err error) { r[reasonOf(err)].Add(1) }

// refused returns the refusals of revocations and of one-time tokens, by reason. It includes counts of 0.
func (c *counters) refused() Refused {
	refused := Refused{Revocations: map[string]uint64{}, Uses: map[string]uint64{}}
	for i, reason := range refusalReasons {
		refused.Uses[reason.name] = c.consumeDenied[i].Load()
		if !reason.isOnlyForUses {
			refused.Revocations[reason.name] = c.revokeRefused[i].Load()
		}
	}
	return refused
}
