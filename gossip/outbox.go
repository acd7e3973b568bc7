package gossip

import (
	"slices"

	"rescind"
	"rescind/gossip/internal/wire"
	"rescind/internal/protocol/recordfmt"
)

// outbox collects the work that the state machines produce until the caller fetches it with Core.Ready. It keeps
// each kind of work in the order in which it was added, and hands each item out exactly once. Records that must
// also become durable go to the commitQueue as well.
type outbox struct {
	// from and epoch identify this node in the messages that it creates.
	from  Origin
	epoch uint64

	auth *authenticator

	// broadcastLimit is how many records the transports can carry in one broadcast, or 0 if that is unknown.
	broadcastLimit int

	// pending is the work queued since the last drain. Its Commit and Due fields stay unset; Core.Ready fills them in.
	pending Ready
}

// sendTo queues a message for the peer receiver, or for all peers if receiver is 0. If the message needs a MAC and the
// peer's key is not known yet, sendTo drops the message, because the peer would reject it.
func (o *outbox) sendTo(receiver Origin, b Body) {
	if b, needsMAC := b.(wire.Tagged); needsMAC && !o.auth.addMAC(receiver, b) {
		return
	}
	o.forward(receiver, Message{From: o.from, Epoch: o.epoch, Body: b})
}

// broadcast queues a message for all peers.
func (o *outbox) broadcast(b Body) { o.sendTo(0, b) }

// gossip queues a batch for the caller to spread from member to member. If firstHop is not 0, the gossip begins at that
// peer.
func (o *outbox) gossip(firstHop Origin, b *Batch) {
	m := Message{From: o.from, Epoch: o.epoch, Body: b}
	o.pending.Send = append(o.pending.Send, Outgoing{To: firstHop, Message: m, Gossip: true})
}

// maxBatch bounds the records in one Batch.
const maxBatch = 4096

// setBroadcastLimit records how many records the transports can carry in one broadcast. 0 removes the limit.
func (o *outbox) setBroadcastLimit(records int) { o.broadcastLimit = max(records, 0) }

// batchCapacity returns how many records fit in a Batch that also carries MACs for the given number of peers.
func (o *outbox) batchCapacity(peers int) int {
	if o.broadcastLimit == 0 {
		return maxBatch
	}
	macBytes := min(peers, wire.MaxBatchMACs) * wire.BatchMACSize
	displacedRecords := (macBytes + recordfmt.Size - 1) / recordfmt.Size
	return max(1, min(maxBatch, o.broadcastLimit-displacedRecords))
}

// broadcastBatch queues a batch with one MAC for each member. If the MACs do not fit in one message, each peer
// gets a message of its own.
func (o *outbox) broadcastBatch(b *Batch) {
	if b.MACs = o.auth.batchMACs(b); len(b.MACs) <= wire.MaxBatchMACs {
		o.broadcast(b)
		return
	}
	for _, p := range o.auth.peers.all() {
		if !p.hasLeft() {
			o.sendBatch(p, b)
		}
	}
}

// sendBatch queues a copy of b for p, with p's MAC alone.
func (o *outbox) sendBatch(p *peer, b *Batch) {
	own := *b
	own.MACs = nil
	if key := o.auth.macKey(p); key != nil {
		own.MACs = []uint64{key.BatchMAC(o.auth.hasher.Sum(o.from, o.epoch, b))}
	}
	o.sendTo(p.origin, &own)
}

// forward queues m unchanged, so m may also be a message of another node, such as a signed heartbeat to relay.
func (o *outbox) forward(to Origin, m Message) {
	o.pending.Send = append(o.pending.Send, Outgoing{To: to, Message: m})
}

// apply queues a copy of records for the caller to merge into its set.
func (o *outbox) apply(records []rescind.Record) {
	o.pending.Apply = append(o.pending.Apply, records...)
}

// applyShared is like apply, but may keep the slice itself, which avoids copying a large part of a snapshot.
// Nobody may modify the records afterwards.
func (o *outbox) applyShared(records []rescind.Record) {
	if o.pending.Apply == nil {
		o.pending.Apply = slices.Clip(records)
		return
	}
	o.apply(records)
}

// addMissing queues records that anti-entropy found to be missing on this node.
func (o *outbox) addMissing(records []rescind.Record) {
	o.pending.Missing = append(o.pending.Missing, records...)
}

// reportAck reports to the caller that a peer has committed records of this node.
func (o *outbox) reportAck(a PeerAck) { o.pending.Acks = append(o.pending.Acks, a) }

// maxScans and maxCompares limit how many snapshot scans and anti-entropy steps may be queued for the caller.
const (
	maxScans    = 4
	maxCompares = 16
)

// canScan reports whether the queue has capacity for another snapshot scan.
func (o *outbox) canScan() bool { return len(o.pending.Scans) < maxScans }

// requestScan asks the caller to read one page of a snapshot from its record set.
func (o *outbox) requestScan(s Scan) { o.pending.Scans = append(o.pending.Scans, s) }

// canCompare reports whether the queue has capacity for another anti-entropy step that a peer has sent.
func (o *outbox) canCompare() bool { return len(o.pending.Compares) < maxCompares }

// requestRound asks the caller to run one anti-entropy step.
func (o *outbox) requestRound(c Comparison) {
	o.pending.Compares = append(o.pending.Compares, c)
}

// drain returns all pending work and empties the outbox.
func (o *outbox) drain() Ready {
	r := o.pending
	o.pending = Ready{}
	return r
}
