package cluster

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"rescind"
	"rescind/filter"
	"rescind/internal/network/admission"
	"rescind/internal/protocol/recordfmt"
)

// DoubleUse reports that two nodes have accepted the same one-time token. In the mode rescind.Available, that can
// happen before the first use has replicated. Both nodes report the double use, and may report it again after a
// restart. Only the node that accepted the later use increments Counters.DoubleUses, so the sum of that counter over
// all nodes is the number of excess uses.
type DoubleUse struct {
	Digest rescind.Digest // The digest identifies the token without revealing it.

	// First and Second are the two uses, ordered by the clocks of the nodes that accepted them.
	First, Second NodeUse

	// SessionEnded is true if the node has revoked the token's session because of Config.RevokeDoubleUsed. If that
	// revocation fails, the node retries until it succeeds or the node is closed.
	SessionEnded bool
}

// NodeUse is one use of a one-time token.
type NodeUse struct {
	Node string // The name of the accepting node, or "unknown" if it is not in the member list.
	At   time.Time
}

const (
	// maxOwnUses limits how many accepted one-time tokens a node remembers in its useLog, to detect double uses. After
	// an eviction from that log, the node falls back on the token's record in the revocation set. The fallback fails
	// only if another use of the same token has replaced that record.
	maxOwnUses = 1 << 16

	// maxConflicts limits how many double uses a node reports for one token.
	maxConflicts = 16

	// maxPendingReports limits the queue of double uses that wait to be reported. It is as large as the useLog, because
	// every use in that log can turn out to be a double use when a network partition ends.
	maxPendingReports = maxOwnUses

	// sessionRetryEvery is the pause before the node retries a failed revocation of a session.
	sessionRetryEvery = time.Second
)

// useLog remembers the one-time tokens that this node has accepted recently, and detects other uses of them.
//
// It looks a token up in the revocation set and adds the new use under one lock, so that no concurrent use goes
// unnoticed. A use is identified by its node and time, so receiving the same use twice does not count as a double use.
// All methods are safe for concurrent use.
type useLog struct {
	node     uint32 // This node's ID, as stored in the record of a consumed one-time token.
	set      *filter.Set
	counters *counters
	log      *slog.Logger
	detected chan struct{} // This channel wakes reportDoubleUses when a double use is queued.

	mu      sync.Mutex
	own     *admission.FIFOMap[rescind.Digest, *ownUse]
	pending []conflict // The double uses that have not been reported yet.
}

// ownUse is a use of a one-time token that this node has accepted.
type ownUse struct {
	use       rescind.Use
	session   rescind.Record // The record that revokes the token's session after a double use; may be zero.
	conflicts []rescind.Use  // The other uses of the token that have been queued for reporting.
	counted   bool           // This use has been counted in Counters.DoubleUses.
}

// conflict is a double use that waits to be reported.
type conflict struct {
	digest     rescind.Digest
	own, other rescind.Use
	session    rescind.Record
}

func newUseLog(node uint32, set *filter.Set, c *counters, log *slog.Logger) *useLog {
	return &useLog{
		node: node, set: set, counters: c, log: log,
		detected: make(chan struct{}, 1), own: admission.NewFIFOMap[rescind.Digest, *ownUse](maxOwnUses),
	}
}

// accept records that this node has accepted the one-time token with digest d. It looks the token up in the revocation
// set and passes the result to the callback add, which either adds the use to the set or returns an error. If the
// callback succeeds, accept remembers the parameter own, to detect double uses. No other use enters the set while the
// callback runs.
func (u *useLog) accept(d rescind.Digest, own *ownUse, add func(held rescind.Record, found bool) error) error {
	u.mu.Lock()
	defer u.mu.Unlock()
	held, found := u.set.Lookup(d)
	if err := add(held, found); err != nil {
		return err
	}
	u.own.Put(d, own)
	if other, used := held.Use(); used {
		u.detectLocked(d, other)
	}
	return nil
}

// merge merges a record from another node into the set. If the record is another use of a token that this node has
// accepted, merge queues a report.
func (u *useLog) merge(r rescind.Record) (joined rescind.Record, changed bool) {
	use, ok := r.Use()
	if !ok {
		return u.set.Merge(r)
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	if _, known := u.own.Get(r.Digest); !known {
		u.recallLocked(r.Digest)
	}
	joined, changed = u.set.Merge(r)
	u.detectLocked(r.Digest, use)
	return joined, changed
}

// recallLocked restores a useLog entry that was lost through a restart or an eviction. If the revocation set shows that
// this node accepted the one-time token with digest d, recallLocked copies that use into the log. The set does not
// store the token's session, so a double use of a restored entry cannot revoke the session.
func (u *useLog) recallLocked(d rescind.Digest) {
	held, _ := u.set.Lookup(d)
	if use, ok := held.Use(); ok && use.Node == u.node {
		u.own.Put(d, &ownUse{use: use})
	}
}

// detectLocked compares a use of the token with digest d against this node's own use of that token, if there is one. If
// the two uses differ, it queues a report of a double use. It queues each conflicting use only once.
func (u *useLog) detectLocked(d rescind.Digest, other rescind.Use) {
	own, known := u.own.Get(d)
	if !known || other == own.use {
		return
	}
	if len(own.conflicts) == maxConflicts || slices.Contains(own.conflicts, other) {
		return
	}
	if !own.counted && other.IssuedBefore() < own.use.IssuedBefore() {
		own.counted = true
		u.counters.DoubleUses.Add(1)
	}
	// If the queue is full, drop the report. The other use is then not added to own.conflicts, so it can still be
	// reported if its record arrives again.
	if len(u.pending) == maxPendingReports {
		u.log.Warn("a one-time token was used twice; details are omitted because there are too many reports at once")
		return
	}
	own.conflicts = append(own.conflicts, other)
	u.pending = append(u.pending, conflict{d, own.use, other, own.session})
	signal(u.detected)
}

// takePending removes and returns the double uses that have not been reported yet.
func (u *useLog) takePending() []conflict {
	u.mu.Lock()
	defer u.mu.Unlock()
	pending := u.pending
	u.pending = nil
	return pending
}

// reportDoubleUses logs double uses, calls Config.OnDoubleUse, and revokes the affected sessions, until ctx ends. It
// runs on its own goroutine, so that none of this delays replication. It retries each failed revocation of a session,
// because the cause may be temporary: the node may be at its size limit or cut off from its peers.
func (o *oneTimeTokens) reportDoubleUses(ctx context.Context) {
	var unrevoked []rescind.Record
	var retryDue <-chan time.Time // This timer channel is nil while no session awaits a retry.
	for {
		if retryDue == nil && len(unrevoked) > 0 {
			retryDue = time.After(sessionRetryEvery)
		}
		select {
		case <-ctx.Done():
			return
		case <-retryDue:
			retryDue = nil
			unrevoked = slices.DeleteFunc(unrevoked, func(session rescind.Record) bool {
				return o.writer.submitInternal(ctx, session) == nil
			})
		case <-o.uses.detected:
			for _, c := range o.uses.takePending() {
				if done := o.report(ctx, c); !done && len(unrevoked) < maxPendingReports {
					unrevoked = append(unrevoked, c.session)
				}
			}
		}
	}
}

// report handles one double use. It returns false if the session still has to be revoked.
func (o *oneTimeTokens) report(ctx context.Context, c conflict) (done bool) {
	first, second := c.own, c.other
	if second.IssuedBefore() < first.IssuedBefore() {
		first, second = second, first
	}
	event := DoubleUse{Digest: c.digest, First: o.describe(first), Second: o.describe(second)}
	done = true
	if c.session.Digest != (rescind.Digest{}) {
		if err := o.writer.submitInternal(ctx, c.session); err != nil {
			o.log.Error("could not revoke the session of a one-time token that was used twice; retrying", "error", err)
			done = false
		}
		event.SessionEnded = done
	}
	o.log.Warn("a one-time token was used on two nodes", "digest", c.digest.String(),
		"first", event.First.Node, "first-at", event.First.At, "second", event.Second.Node, "second-at", event.Second.At,
		"session-ended", event.SessionEnded)
	if o.onDoubleUse != nil {
		o.onDoubleUse(event)
	}
	return done
}

// describe converts a use to its public form, which has the node's name instead of its numeric ID.
func (o *oneTimeTokens) describe(u rescind.Use) NodeUse {
	if u.Node == o.uses.node {
		return NodeUse{Node: o.name, At: u.At.Time()}
	}
	for _, m := range o.state.members() {
		if recordfmt.NodeOf(uint64(m.Origin)) == u.Node {
			return NodeUse{Node: m.Name, At: u.At.Time()}
		}
	}
	return NodeUse{Node: "unknown", At: u.At.Time()}
}
