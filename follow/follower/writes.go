package follower

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"rescind"
	"rescind/follow"
	"rescind/internal/replica"
)

const (
	maxKept     = 1 << 16 // bounds the pending revocations, and separately the unsent requests
	maxUnderWay = 1000    // the maximum number of unanswered requests; a parent allows 1,024

	// closingPause is how long the follower sends no requests after its parent has answered ErrClosed. A closing parent
	// disconnects within closeWait of package stream, which ends the pause early.
	closingPause = time.Second
)

// request is one write or one use of a one-time token, on its way to a member.
type request struct {
	write *follow.Write // exactly one of write and use is set
	use   *follow.Use
	open  openExpiry // set if a revocation made here names no expiry

	// answer has capacity for the one answer. It is nil if no caller waits: the request is a
	// background retry.
	answer chan *follow.Receipt

	// pending is the revocation that the write delivers. It is nil for a write that a relay
	// forwards, because the follower that made the write retries it.
	pending *pendingWrite

	// deadline is when the caller of a write stops waiting, on the steady clock. It is 0 if the write has no caller. A
	// write that is sent late, or sent again, gives the member only the time that remains.
	deadline time.Duration

	sends     int           // how often the write has been sent
	sentUnder time.Duration // the maximum token lifetime when the write was last sent
	shortened bool          // sentUnder was too short for the expiry that the caller had named
}

func (q *request) reply(r *follow.Receipt) {
	select {
	case q.answer <- r:
	default:
	}
}

// writes is the queue between a follower's callers and its link. A revocation made here is sent until a member has it.
// The use of a one-time token is sent once, because a member could not distinguish a retry from the replay of a stolen
// token. All methods are safe for concurrent use.
type writes struct {
	replica *replica.Replica
	wake    chan struct{} // signals the link that something may be due

	mu       sync.Mutex
	waiting  []*request // unsent requests whose callers still wait
	underWay map[uint64]*request
	last     uint64 // the latest request ID
	outbox   outbox

	// pausedUntil is the time, on the steady clock, before which due returns no requests. It is 0 if there is no pause.
	pausedUntil time.Duration
}

func newWrites(r *replica.Replica, log *slog.Logger) *writes {
	return &writes{
		replica: r, wake: make(chan struct{}, 1), underWay: map[uint64]*request{},
		outbox: outbox{log: log, byDigest: map[rescind.Digest]*pendingWrite{}},
	}
}

var errQueueFull = fmt.Errorf("%w: %d revocations are already waiting for a member; this request had no effect",
	rescind.ErrUnavailable, maxKept)

// add queues a caller's request. For a revocation made at this node, apply puts the record into
// the set; add calls it only once the revocation has its place in the outbox. For other
// requests apply is nil.
func (w *writes) add(q *request, apply func()) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case w.outbox.drained != nil:
		return rescind.ErrClosed
	case len(w.waiting) >= maxKept:
		return errQueueFull
	case q.use != nil && w.pausedUntil != 0:
		return errParentClosing
	case apply != nil:
		if q.pending = w.outbox.add(q.write, apply); q.pending == nil {
			return errQueueFull
		}
		if q.open != (openExpiry{}) {
			q.pending.open = q.open
		}
	}
	q.answer = make(chan *follow.Receipt, 1)
	w.waiting = append(w.waiting, q)
	w.signal()
	return nil
}

// abandon notes that q's caller has stopped waiting.
func (w *writes) abandon(q *request) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.outbox.markOverdue(q.pending)
	if i := slices.Index(w.waiting, q); i >= 0 {
		w.waiting = slices.Delete(w.waiting, i, i+1)
		w.outbox.release(q.pending)
		w.signal()
	}
	q.answer = nil
}

func (w *writes) signal() {
	select {
	case w.wake <- struct{}{}:
	default:
	}
}

// due returns the frames to send now: the callers' requests first, then background retries.
func (w *writes) due(now follow.Now) (frames []follow.Frame) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if now.Steady < w.pausedUntil {
		return nil
	}
	w.pausedUntil = 0
	batch := takeFirst(&w.waiting, maxUnderWay-len(w.underWay))
	batch = append(batch, w.outbox.due(now, maxUnderWay-len(w.underWay)-len(batch))...)
	for _, q := range batch {
		w.last++
		w.underWay[w.last] = q
		if q.use != nil {
			q.use.ID = w.last
			frames = append(frames, q.use)
			continue
		}
		w.extend(q)
		q.sends++
		q.sentUnder = w.replica.MaxLifetime()
		write := *q.write
		write.ID = w.last
		if q.deadline != 0 {
			write.Wait = membersShare(q.deadline - now.Steady)
		}
		if q.pending != nil { // the record may predate the parent's statement of a shorter lifetime
			write.Record.ExpiresAt = min(write.Record.ExpiresAt, w.replica.LatestExpiry(now.Wall))
			q.shortened = q.open == (openExpiry{}) && write.Record.ExpiresAt < q.write.Record.ExpiresAt
		}
		frames = append(frames, &write)
	}
	return frames
}

// openExpiry holds the time and the lifetime from which the node computed a revocation's expiry. It is zero if the
// caller named the expiry.
type openExpiry struct {
	from     rescind.Millis
	lifetime time.Duration
}

// extend lengthens a revocation that was made before the parent stated a longer lifetime. Otherwise the record
// would expire before the tokens that it covers.
func (w *writes) extend(q *request) {
	p := q.pending
	if p == nil || p.open == (openExpiry{}) || p.open.lifetime >= w.replica.Retention(p.open.from) {
		return
	}
	p.record.ExpiresAt = max(p.record.ExpiresAt, w.replica.LatestExpiry(p.open.from))
	q.write.Record.ExpiresAt = p.record.ExpiresAt
}

// takeFirst removes up to n requests from the front of queue and returns them.
func takeFirst(queue *[]*request, n int) []*request {
	n = min(max(n, 0), len(*queue))
	first := slices.Clone((*queue)[:n])
	clear((*queue)[:n])
	*queue = (*queue)[n:]
	return first
}

// next returns when the pause ends or, without a pause, when a background retry is due. The result is on the steady
// clock, and is later than now.
func (w *writes) next(now time.Duration) time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.pausedUntil > now {
		return w.pausedUntil
	}
	if at := w.outbox.nextRetry; at > now {
		return min(at, now+retryMax)
	}
	return now + retryMax // retries that are due wait for a connection or a free slot
}

// answered handles a member's answer.
func (w *writes) answered(r *follow.Receipt, now time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	q := w.underWay[r.ID]
	if q == nil {
		return
	}
	delete(w.underWay, r.ID)
	if errors.Is(r.Err(), rescind.ErrClosed) {
		// The parent is shutting down. A caller that got ErrClosed would conclude that this node is closed.
		w.pausedUntil = now + closingPause
		w.repeatOrFailLocked(q, errParentClosing)
		return
	}
	if q.pending != nil && q.sentUnder != w.replica.MaxLifetime() {
		w.repeatLocked(q) // a relay has held the write while the lifetime changed, so the expiry may be wrong
		return
	}
	answer := r
	if q.shortened && r.Record.ExpiresAt != 0 {
		answer = follow.Outcome(errShortened)
	}
	defer q.reply(answer) // last, so that the caller finds the outbox up to date
	if q.write == nil {
		return
	}
	_, err := r.Results()
	p := q.pending
	if p == nil {
		return
	}
	if err != nil && !errors.Is(err, rescind.ErrUnconfirmed) {
		w.outbox.refused(p, err, now)
	} else {
		w.outbox.delivered(p, q.write.Record)
	}
	w.outbox.release(p)
}

var errShortened = &rescind.InvalidError{
	Field:   "expires_at",
	Problem: "lies further ahead than is allowed; the revocation lasts only for the members' tokens.max-lifetime",
}

// lost handles the end of the connection. Writes whose callers still wait are sent again.
func (w *writes) lost() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for id, q := range w.underWay {
		delete(w.underWay, id)
		w.repeatOrFailLocked(q, errCut)
	}
	w.pausedUntil = 0
	w.outbox.retryNow() // the next parent may take what this one refused
}

// repeatOrFailLocked handles a request that the current parent will not carry out. It passes a write to repeatLocked.
// It fails the use of a one-time token with useErr, because a use is never sent twice.
func (w *writes) repeatOrFailLocked(q *request, useErr error) {
	if q.use != nil {
		q.reply(follow.Outcome(useErr))
		return
	}
	w.repeatLocked(q)
}

// repeatLocked queues a write again if its caller still waits, and otherwise leaves it to the background retries.
func (w *writes) repeatLocked(q *request) {
	if q.answer != nil {
		w.waiting = append(w.waiting, q)
		return
	}
	w.outbox.release(q.pending)
}

var (
	errCut = fmt.Errorf("%w: the connection ended before a member had answered; the token may have been consumed",
		rescind.ErrUndecided)
	errParentClosing = fmt.Errorf("%w: the parent is shutting down; the token has not been consumed, so try again",
		rescind.ErrUnavailable)
)

// drain refuses new requests and retries the pending revocations without backoff. The channel
// is closed when none is left.
func (w *writes) drain() <-chan struct{} {
	w.mu.Lock()
	defer w.mu.Unlock()
	defer w.signal()
	return w.outbox.drain()
}

func (w *writes) draining() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.outbox.drained != nil
}

// backlog returns the number of revocations that no member has, how many of them are overdue because a call has
// failed, and the latest refusal of a member, if any.
func (w *writes) backlog() (all, overdue int, refusal string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.outbox.byDigest), w.outbox.overdue, w.outbox.refusal
}
