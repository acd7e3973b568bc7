package cluster

import (
	"runtime"
	"slices"

	"rescind"
	"rescind/gossip"
)

// This file has the part of the loop that carries out the core's work: it merges, sends and commits records.

// processReady carries out the core's pending work, in the order that gossip.Ready requires.
func (l *loop) processReady() {
	l.publisher.creator.create(l.core)
	now := steady()
	r := l.core.Ready(now)
	r.Send = slices.DeleteFunc(r.Send, l.sendIfSnapshotRequest)
	l.records.mergeAll(r.Apply)
	l.records.mergeRepairs(r.Missing, l.followers)
	for _, a := range r.Acks {
		l.refreshAwaitedReplicas()
		l.writer.acks.Acked(a, l.monitor.propagation)
	}
	if quorum := l.store.Quorum; quorum != nil && quorum.Track(l.core) {
		l.writer.acks.WakeConfirmed()
	}
	// Go's scheduler runs the most recently woken goroutine first. Wake the transports last, so that the peers get a
	// record before the followers do.
	l.announce(r.Apply)
	for _, out := range r.Send {
		l.send(out)
	}
	l.hasExpedited = false
	isStored := l.beginCommit(r)
	if r.Due != 0 {
		l.commitTimer.Reset(r.Due - now)
	}
	l.readers.submit(l.core, r)
	if isStored {
		l.finishCommit()
		l.processReady()
	}
}

// send passes one of the core's messages to the network. A parent with leases may hold it back first.
func (l *loop) send(out gossip.Outgoing) {
	via := l.routeOf(out)
	if l.followers != nil && l.followers.held != nil {
		l.followers.held.send(l.network, out, via)
		return
	}
	l.network.send(out, via)
}

// routeOf returns the transports that a message needs.
func (l *loop) routeOf(out gossip.Outgoing) route {
	if l.network.standby == nil {
		return overAll
	}

	// A record may use gossip alone only if the core would resend it after a loss. The core resends only urgent
	// records, to a limited number of members, and only while one datagram holds all the records that they lack.
	facts := routeFacts{isLargeFleet: l.state.isQuiet()}
	if members := l.state.members(); l.hasExpedited && len(members) <= gossip.MaxResentMembers {
		facts.resendsUpTo = l.writer.acks.HeldByAll(members) + gossip.MaxResent
	}
	return l.network.standby.routeOf(out, facts)
}

// announce appends this node's new records, and those from peers, to the followers' feed. It publishes the new stream
// positions without waiting for the next tick, so that a follower usually gets records and positions in one write.
func (l *loop) announce(received []rescind.Record) {
	if len(l.proposed)+len(received) == 0 {
		return
	}
	l.followers.append(l.proposed...)
	l.followers.append(received...)
	l.proposed = l.proposed[:0]
	l.publisher.publishPositions(l.core, l.state.latest())
}

// sendIfSnapshotRequest sends the message out immediately if it requests the next chunk of a snapshot, and reports
// whether it sent it. The peer can then prepare that chunk while this node merges the previous one.
func (l *loop) sendIfSnapshotRequest(out gossip.Outgoing) bool {
	_, isRequest := out.Message.Body.(*gossip.StateRequest)
	if isRequest {
		l.network.send(out, overAll)
		runtime.Gosched() // Let the transport's goroutine run.
	}
	return isRequest
}

// advance handles a finished write to the storage, and wakes the callers of Revoke whose records are now durable.
func (l *loop) advance() {
	before := l.core.Durable()
	l.finishCommit()
	if released := int(l.core.Durable() - before); released > 1 && !l.core.Full() {
		l.gatherProposals(released)
	}
}

func (l *loop) finishCommit() {
	l.counters.Commits.Add(1)
	l.core.Advance()
	l.writer.acks.Durable(l.core.Durable())
}
