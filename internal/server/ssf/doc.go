// Package ssf exchanges security event tokens (RFC 8417) with other systems under the Shared Signals Framework 1.0.
// A [Poller] fetches events from a transmitter (RFC 8936). A [Transmitter] notifies receivers of revocations, by
// push (RFC 8935) or by poll. Package provider handles the events that are pushed to this node.
//
// This package is not for applications, which use [rescind/guard].
//
// A Poller acknowledges an event only after Stream.Take has reported that its effect is durable. If Take fails for
// a local reason, the Poller neither acknowledges nor refuses the event, so the transmitter offers it again. An
// event may arrive more than once and at several nodes, so Take must be idempotent, as revoking is.
//
// A Transmitter never blocks the caller that announces a revocation. Once an event is in the [Log], it is delivered
// at least once and always with the same jti, unless the receiver refuses it, the queue overflows, or the
// revocation expires. The Log is separate from the list's store, so that a full queue cannot block logouts. Only the
// node that accepts a revocation announces it, because the other nodes see only digests.
//
// Everything that the other system sends is bounded in size, number and time. Redirects are refused, and no token
// of either side is logged.
package ssf
