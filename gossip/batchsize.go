package gossip

import (
	"cmp"

	"rescind/gossip/internal/wire"
)

const (
	// minBatchSize is the lowest number of records to which time-outs can shrink a request. In a small cluster, a reply
	// with this many records fits in one datagram, so it gets through on any network path.
	minBatchSize = 16

	// failuresToShrink is how many requests in a row must time out before a batch size that has worked before is
	// halved.
	failuresToShrink = 3

	// After the batch size has shrunk, a number of requests must succeed before a larger size is tried. That number
	// starts at firstPatience and grows with each further shrink, up to maxPatience.
	firstPatience = 8
	maxPatience   = 256
)

// adaptiveBatchSize decides how many records one request to a peer asks for, and how many one reply to the peer holds.
// It lets repair, snapshots and anti-entropy make progress on a path that carries only small messages, such as a
// tunnel that drops full segments, a firewall that passes only UDP, or a broker with a size limit.
//
// The size halves when a request stays unanswered. If that size has worked before, it halves only after several
// failures in a row, since a single loss may be chance. After a number of successful requests, the size doubles again.
// Each halving raises that number, up to maxPatience. The zero value imposes no limit.
type adaptiveBatchSize struct {
	// peerLimit is the number of records per message that the peer last asked for. transportLimit is the number that
	// the transports are known to carry. In both, 0 means unknown.
	peerLimit, transportLimit int

	// current is the limit on records per message that was learned from time-outs. It is 0 (no limit) until a time-out
	// first lowers it, and at least minBatchSize afterwards.
	current int

	// proven is the largest number of records that this node has requested from the peer and received an answer for.
	// When the batch size shrinks, proven is lowered to at most the new size.
	proven int

	failures int // unanswered requests in a row
	replies  int // replies received since the batch size last changed
	patience int // how many replies must arrive before the batch size doubles
}

// forRequest returns how many of the wanted records to ask for. The result is at least 1.
func (b *adaptiveBatchSize) forRequest(wanted int) int {
	if b.current > 0 {
		wanted = min(wanted, b.current)
	}
	if b.transportLimit > 0 {
		wanted = min(wanted, b.transportLimit)
	}
	return max(wanted, 1)
}

// forReply returns how many of the available records to send.
func (b *adaptiveBatchSize) forReply(available int) int {
	if b.peerLimit > 0 {
		available = min(available, b.peerLimit)
	}
	return b.forRequest(available)
}

// forSnapshotPage returns how many records to send in one message of a snapshot. Time-outs of this node's own requests
// do not lower the result, because the downloading peer itself asks for half as many records if a message is lost.
func (b *adaptiveBatchSize) forSnapshotPage() int {
	return min(snapshotPageSize, cmp.Or(b.peerLimit, snapshotPageSize), cmp.Or(b.transportLimit, snapshotPageSize))
}

// setPeerLimit records how many records the peer has asked for. It ignores 0.
func (b *adaptiveBatchSize) setPeerLimit(records uint64) {
	if records > 0 {
		b.peerLimit = int(min(records, wire.MaxRecords))
	}
}

// setTransportLimit records how many records the transports can carry to the peer. 0 removes the limit.
func (b *adaptiveBatchSize) setTransportLimit(records int) { b.transportLimit = max(records, 0) }

// timedOut notes that a request timed out, and may halve the batch size. asked is the number of records requested. A
// request for at most minBatchSize records never shrinks the batch size, because its size is unlikely to be why it was
// lost.
func (b *adaptiveBatchSize) timedOut(asked int) {
	b.failures++
	if asked <= minBatchSize || asked <= b.proven && b.failures < failuresToShrink {
		return
	}
	b.current = max(minBatchSize, asked/2)
	b.proven = min(b.proven, b.current)
	b.patience = min(max(firstPatience, 8*b.patience), maxPatience)
	b.failures, b.replies = 0, 0
}

// answered notes that the peer answered a request, and may double the batch size. asked is the number of records
// requested.
func (b *adaptiveBatchSize) answered(asked int) {
	b.failures = 0
	b.proven = max(b.proven, asked)
	b.replies++
	if b.current > 0 && b.current < wire.MaxRecords && b.replies >= b.patience {
		b.current *= 2
		b.replies = 0
	}
}
