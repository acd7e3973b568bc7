package cluster

import (
	"runtime"
	"slices"
	"time"

	"rescind"
	"rescind/gossip"
)

// This file has the part of the loop that feeds the core: first this node's new records, then the peers' messages.

// takeProposals moves waiting proposals into the batch, and reports whether there were any.
func (l *loop) takeProposals() (some bool) {
	for ; len(l.batch) < maxPerTurn; some = true {
		select {
		case p := <-l.writer.proposals:
			l.batch = append(l.batch, p)
		default:
			return some
		}
	}
	return some
}

// gatherProposals waits briefly, so that the callers of Revoke whose records were just stored can submit their next
// records. A busy caller submits its next record at once. Without the wait, each group commit would include only half
// of the busy callers. The function yields instead of sleeping, because the shortest sleep takes about a millisecond.
func (l *loop) gatherProposals(released int) {
	const (
		perCaller     = 5 * time.Microsecond // This is about twice the time that a call of Revoke takes.
		maxIdleYields = 64                   // The wait ends after this many yields in a row without a proposal.
	)
	until, want := steady()+perCaller*time.Duration(released), min(released, maxPerTurn)
	for idle := 0; len(l.batch) < want && idle < maxIdleYields && steady() < until; idle++ {
		runtime.Gosched()
		if l.takeProposals() {
			idle = 0
		}
	}
	l.proposeBatch()
}

// proposeBatch gives the batch to the core, and registers each proposal's waiter under its sequence number. It does
// nothing until at least one proposal is due.
func (l *loop) proposeBatch() {
	if !slices.ContainsFunc(l.batch, proposal.isDue) {
		return
	}
	records := make([]rescind.Record, len(l.batch))
	for i, p := range l.batch {
		records[i] = p.record
		p.waiter.isMeasured = l.records.set.IsReported(p.record)
		if p.waiter.isMeasured && !isReinstatement(p.record) {
			l.counters.accepted[p.record.Digest.Scope()].Add(1)
			l.counters.Revoked.Add(1)
		}
	}
	l.proposed = append(l.proposed, records...)

	var last uint64 // The core numbers the records consecutively, up to last.
	isUrgent := slices.ContainsFunc(l.batch, func(p proposal) bool { return p.waiter.isUrgent })
	if slices.ContainsFunc(l.batch, func(p proposal) bool { return p.waiter.asksAll() }) {
		last = l.core.Propose(records)
	} else {
		last = l.core.ProposeUnasked(records)
	}
	l.lastProposed = last
	if isUrgent {
		l.core.Expedite(steady())
		l.hasExpedited = true
	}

	l.refreshAwaitedReplicas()
	for i, p := range l.batch {
		l.writer.acks.Enter(p.waiter, last-uint64(len(records)-1-i))
	}
	l.batch = slices.Delete(l.batch, 0, len(l.batch))
}

// proposeOwn adds records that the node itself initiates to the set and to its stream, whatever the list's limits. It
// returns the sequence number of the last one.
func (l *loop) proposeOwn(records ...rescind.Record) (seq uint64) {
	for _, r := range records {
		l.records.replica.Merge(r, true)
	}
	l.proposed = append(l.proposed, records...)
	l.lastProposed = l.core.Propose(records)
	l.writer.acks.Skip(l.lastProposed, len(records))
	return l.lastProposed
}

// step passes the message m to the core, followed by up to maxPerTurn more messages that are waiting in the inbox. It
// reports whether all of them were batches or acknowledgements.
func (l *loop) step(m arrival) (onlyRecords bool) {
	onlyRecords = true
	now, inbox := steady(), l.network.inbox
	for i := 0; ; i++ {
		inbox.release(m)
		l.stepCore(now, m.Message)
		onlyRecords = onlyRecords && isAboutRecords(m.Message)
		if i == maxPerTurn {
			return onlyRecords
		}
		select {
		case m = <-inbox.messages:
		default:
			return onlyRecords
		}
	}
}

// stepNow tries to process a batch or an acknowledgement on the transport's goroutine, because waking the loop's
// goroutine would cost as much as the work. It does so only if hasManyAcks is true, the loop is idle, and no message
// waits in inbox.messages. If stepNow returns false, the caller must queue the message.
func (l *loop) stepNow(message gossip.Message) bool {
	mayBypassInbox := isAboutRecords(message) && len(l.network.inbox.messages) == 0
	if !mayBypassInbox || !l.hasManyAcks() || !l.turn.TryLock() {
		return false
	}
	defer l.turn.Unlock()

	l.stepDeferred()
	l.stepCore(steady(), message)
	l.processReady()
	if !l.postponeTick() {
		signal(l.network.inbox.wake)
	}
	return true
}

// stepDeferred passes the deferred messages to the core, and reports whether there were any.
//
// The core gets each message with its time of arrival, or that of the latest tick if that is later. A heartbeat says
// how long ago its sender last reached each member. With the time of processing, every such report would make a stopped
// member look more recently alive, and its failure might never be detected.
func (l *loop) stepDeferred() (some bool) {
	inbox := l.network.inbox
	waiting := len(inbox.deferred)
	for range waiting {
		m := <-inbox.deferred
		inbox.release(m)
		l.stepCore(max(m.at, l.lastTick), m.Message)
	}
	return waiting > 0
}

func (l *loop) stepCore(at time.Duration, m gossip.Message) {
	l.core.Step(at, m)
	if !isAboutRecords(m) {
		l.mayHaveNewReplicas = true
	}
}

// refreshAwaitedReplicas makes logouts wait for the replicas that the core has met since the latest view. Such a
// replica may already be ready, so the loop calls this method before any logout can complete.
func (l *loop) refreshAwaitedReplicas() {
	if !l.mayHaveNewReplicas {
		return
	}
	l.mayHaveNewReplicas = false

	// Listing the core's members is costly. It is needless if the view has members, and logouts wait for none of them.
	if known := l.state.members(); len(known) == 0 || len(l.state.awaited(known)) > 0 {
		l.writer.acks.SetReplicas(l.state.awaited(l.core.Members(steady())))
	}
}

// isAboutRecords reports whether m is a batch or an acknowledgement.
func isAboutRecords(m gossip.Message) bool {
	switch m.Body.(type) {
	case *gossip.Batch, *gossip.Ack:
		return true
	}
	return false
}
