package follower

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"rescind"
	"rescind/follow"
)

const (
	maxKept     = 1 << 16     // revocations that no member has acknowledged yet
	maxUnderWay = 1000        // that a parent answers at a time; it takes 1,024
	againAfter  = time.Second // what a member could not take is asked again; it doubles
	againMost   = time.Minute
)

// question is what a caller asks of the members.
type question struct {
	write  *follow.Write // or
	use    *follow.Use
	passed bool                 // a write of a follower's, which asks again itself
	answer chan *follow.Receipt // has room for the one answer that its caller gets
	gone   atomic.Bool          // its caller waits no longer

	after time.Duration // on the steady clock: when it may be sent
	tries int           // that a member could not take
}

// reply gives the caller an answer, if it is the first.
func (q *question) reply(r *follow.Receipt) {
	select {
	case q.answer <- r:
	default:
	}
}

// writes are the questions that have not been answered for good. A revocation is asked
// until a member has it. The use of a one-time token is never asked twice: nobody could
// tell the second from a theft.
type writes struct {
	waiting  []*question
	underWay map[uint64]*question
	last     uint64 // number of a question
}

func (w *writes) add(q *question) {
	if len(w.waiting)+len(w.underWay) >= maxKept {
		err := fmt.Errorf("%w: %d revocations wait for a member already", rescind.ErrUnavailable, maxKept)
		q.reply(follow.Outcome(err))
		return
	}
	w.waiting = append(w.waiting, q)
}

// due returns what is to be sent now. What nobody needs any more is dropped.
func (w *writes) due(now follow.Now) (frames []follow.Frame) {
	if len(w.waiting) == 0 {
		return nil
	}
	w.waiting = slices.DeleteFunc(w.waiting, func(q *question) bool {
		gone := q.gone.Load()
		if gone && (q.use != nil || q.passed) || q.write != nil && q.write.Record.Lapsed(now.Wall) {
			return true
		}
		if q.after > now.Steady || len(w.underWay) >= maxUnderWay {
			return false
		}
		w.last++
		if w.underWay == nil {
			w.underWay = map[uint64]*question{}
		}
		w.underWay[w.last] = q
		if q.write != nil {
			again := *q.write
			if again.ID = w.last; gone { // nobody waits for more than one member, but that one needs time
				again.Ack, again.Wait = rescind.AckLocal, memberWait
			}
			frames = append(frames, &again)
			return true
		}
		q.use.ID = w.last
		frames = append(frames, q.use)
		return true
	})
	return frames
}

// next returns when after now a write is due that a member could not take.
func (w *writes) next(now time.Duration) time.Duration {
	at := now + againMost
	for _, q := range w.waiting {
		if q.after > now {
			at = min(at, q.after)
		}
	}
	return at
}

// answered takes a member's answer.
func (w *writes) answered(r *follow.Receipt, now time.Duration) {
	q := w.underWay[r.ID]
	if q == nil {
		return
	}
	delete(w.underWay, r.ID)
	q.reply(r)
	if q.write != nil && !q.passed && passes(r.Err()) {
		q.after = now + min(againAfter<<min(q.tries, 10), againMost)
		q.tries++
		w.waiting = append(w.waiting, q)
	}
}

// passes reports whether the same write may succeed later, or has no known fate: a
// member's disk has not answered in time.
func passes(err error) bool {
	for _, e := range []error{
		rescind.ErrUnavailable, rescind.ErrNotReady, rescind.ErrClosed, rescind.ErrIsolated, rescind.ErrBusy,
		rescind.ErrFull, context.DeadlineExceeded,
	} {
		if errors.Is(err, e) {
			return true
		}
	}
	return false
}

// lost says that the connection has ended, on which some questions were under way.
func (w *writes) lost() {
	for id, q := range w.underWay {
		delete(w.underWay, id)
		if q.write != nil {
			w.waiting = append(w.waiting, q)
			continue
		}
		q.reply(follow.Outcome(errCut))
	}
}

var errCut = fmt.Errorf("%w: the connection ended before a member had answered; the token may have been consumed",
	rescind.ErrUndecided)
