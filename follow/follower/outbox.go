package follower

import (
	"errors"
	"log/slog"
	"math"
	"slices"
	"time"

	"rescind"
	"rescind/follow"
	"rescind/internal/base/problem"
	"rescind/internal/base/telemetry"
)

// The delay before a refused write is retried doubles from retryMin to retryMax. While the
// node shuts down it is retryDraining.
const (
	retryMin      = time.Second
	retryMax      = time.Minute
	retryDraining = 250 * time.Millisecond
)

// pendingWrite is a revocation that is in effect at this node and that no member has stored.
type pendingWrite struct {
	record        rescind.Record // the join of all calls for the digest
	open          openExpiry     // from the latest call that named no expiry
	administrator bool

	requests int  // requests that are queued or in flight; a background retry starts only at 0
	listed   bool // in outbox.retries
	overdue  bool // a call has failed to deliver the record
	invalid  bool // a member has rejected the record as invalid
	done     bool // removed from the outbox

	isForbidden bool // The parent forbids this write, so the outbox does not retry it; only a new call does.

	refusals int
	retryAt  time.Duration // on the steady clock
}

func (p *pendingWrite) write() *follow.Write {
	return &follow.Write{Record: p.record, Administrator: p.administrator, Ack: rescind.AckLocal, Wait: memberWait}
}

// outbox holds one pendingWrite per digest until a member stores the record or the record
// expires. A refusal never removes an entry: the record cannot be taken out of the set again,
// and the operator may yet fix the cause. writes.mu guards the outbox.
type outbox struct {
	log *slog.Logger

	byDigest  map[rescind.Digest]*pendingWrite
	retries   []*pendingWrite
	nextRetry time.Duration // no entry of retries is due earlier

	overdue  int    // how many entries are overdue
	refusal  string // a member's latest refusal; empty while no entry is overdue
	refusals int    // the refusals since overdue was last 0, for sampling the log

	forbidden int // This many entries are forbidden.

	drained chan struct{} // created when the shutdown starts, and closed once no entry is left to send
}

// add records a revocation in the outbox, calls apply, and counts one request for the entry. If the outbox is full, add
// does nothing and returns nil.
func (o *outbox) add(w *follow.Write, apply func()) *pendingWrite {
	d := w.Record.Digest
	p := o.byDigest[d]
	if p == nil && len(o.byDigest) >= maxKept {
		return nil
	}
	apply()
	if p == nil {
		p = &pendingWrite{record: w.Record}
		o.byDigest[d] = p
	}
	o.setForbidden(p, false)
	p.record = p.record.Join(w.Record)
	p.administrator = p.administrator || w.Administrator
	p.requests++
	return p
}

// release ends one request for p, which may be nil. After the last one, background retries take over.
func (o *outbox) release(p *pendingWrite) {
	if p == nil {
		return
	}
	if p.requests--; p.requests > 0 || p.done {
		return
	}
	o.markOverdue(p)
	o.nextRetry = min(o.nextRetry, p.retryAt)
	if !p.listed {
		p.listed = true
		o.retries = append(o.retries, p)
	}
}

func (o *outbox) markOverdue(p *pendingWrite) {
	if p != nil && !p.overdue && !p.done {
		p.overdue = true
		o.overdue++
	}
}

// due returns up to limit background retries, and drops expired entries. A retry asks for one
// member's disk only, so that a missing majority does not slow down the hand-over.
func (o *outbox) due(now follow.Now, limit int) (requests []*request) {
	if now.Steady < o.nextRetry || limit <= 0 {
		return nil
	}
	o.nextRetry = math.MaxInt64
	o.retries = slices.DeleteFunc(o.retries, func(p *pendingWrite) bool {
		switch {
		case p.done || p.requests > 0:
		case p.record.IsPastRetention(now.Wall):
			o.remove(p)
		case p.isForbidden: // The entry stays listed, so that it expires.
			o.nextRetry = min(o.nextRetry, now.Steady+retryMax)
			return false
		case p.retryAt > now.Steady || len(requests) == limit:
			o.nextRetry = min(o.nextRetry, p.retryAt)
			return false
		default:
			p.requests++
			requests = append(requests, &request{write: p.write(), pending: p})
		}
		p.listed = false
		return true
	})
	return requests
}

// delivered removes p if record, which a member has stored, covers it. If a member has rejected p as invalid, a record
// with an earlier expiry covers p too.
func (o *outbox) delivered(p *pendingWrite, record rescind.Record) {
	covered := record.IssuedBefore >= p.record.IssuedBefore && (p.invalid || record.ExpiresAt >= p.record.ExpiresAt)
	if covered && !p.done {
		o.remove(p)
	}
}

// refused schedules the next retry of p after a member's error.
func (o *outbox) refused(p *pendingWrite, err error, now time.Duration) {
	if p.done {
		return
	}
	delay := min(retryMin<<min(p.refusals, 10), retryMax)
	if o.drained != nil {
		delay = retryDraining
	}
	p.retryAt = now + delay
	p.refusals++
	if _, invalid := errors.AsType[*rescind.InvalidError](err); invalid {
		p.invalid = true
	}
	o.markOverdue(p)
	o.refusal = err.Error()
	o.setForbidden(p, problem.IsForbiddenWrite(err))
	o.noteIfDrained()

	next := "will be sent again"
	if p.isForbidden {
		next = "is not sent again, so repeat it at a member"
	}
	if o.refusals++; telemetry.ShouldLog(o.refusals) {
		o.log.Warn("the parent refused a revocation; it is in effect only at this follower and "+next,
			"error", err, "pending", o.overdue)
	}
}

func (o *outbox) setForbidden(p *pendingWrite, isForbidden bool) {
	if p.isForbidden {
		o.forbidden--
	}
	if isForbidden {
		o.forbidden++
	}
	p.isForbidden = isForbidden
}

// noteIfDrained ends the wait of a shutdown if no entry is left to send.
func (o *outbox) noteIfDrained() {
	if o.drained == nil || len(o.byDigest) > o.forbidden {
		return
	}
	select {
	case <-o.drained:
	default:
		close(o.drained)
	}
}

func (o *outbox) remove(p *pendingWrite) {
	p.done = true
	o.setForbidden(p, false)
	delete(o.byDigest, p.record.Digest)
	if p.overdue {
		o.overdue--
	}
	if o.overdue == 0 {
		o.refusal, o.refusals = "", 0
	}
	o.noteIfDrained()
}

// retryNow makes every entry due.
func (o *outbox) retryNow() {
	o.nextRetry = 0
	for _, p := range o.retries {
		p.retryAt = 0
	}
}

// drain starts the shutdown, after which add must not be called. It is called once.
func (o *outbox) drain() <-chan struct{} {
	o.drained = make(chan struct{})
	o.noteIfDrained()
	o.retryNow()
	return o.drained
}
