package follow

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"rescind"
)

// simReader asks one node after the other, as programs do over HTTP.
type simReader struct {
	simNode
	w     *world
	after string
	asOf  time.Duration
	known bool

	sentAt time.Duration
	from   *simNode // that it asks; nil: none
	feed   *Feed    // of from, when it was asked
	answer *Reading
	got    []rescind.Record
	next   time.Duration // when something happens
}

func newSimReader(w *world, i int) *simReader {
	r := &simReader{w: w}
	r.name, r.set = fmt.Sprint("r", i+1), newSet()
	return r
}

var (
	errLost = errors.New("the answer is lost")
	over    = func() context.Context { ctx, cancel := context.WithCancel(context.Background()); cancel(); return ctx }()
)

func (w *world) stepReader(r *simReader) error {
	if w.now >= r.next {
		r.next = w.now + time.Duration(w.rng.IntN(120))*time.Millisecond
		if r.from == nil {
			r.sentAt, r.from = w.now, w.all[w.rng.IntN(len(w.all))]
			r.feed = r.from.feed
		} else if done, err := r.read(); err != nil || done {
			if r.answer != nil {
				r.answer.Close()
			}
			r.from, r.answer, r.got = nil, nil, nil
		}
	}
	if !r.known {
		return nil
	}
	return w.claim(&r.simNode, w.now-r.asOf)
}

// read performs one part of a request, and applies the response once it is complete.
func (r *simReader) read() (done bool, err error) {
	w := r.w
	frozen := r.from.of != nil && w.now < r.from.of.frozen
	switch {
	case r.from.down || r.from.feed != r.feed || !w.calm && w.rng.IntN(50) == 0:
		return false, errLost
	case frozen:
		return false, nil
	case r.answer == nil:
		r.answer, err = r.feed.Read(over, r.after)
		return false, err
	}
	records, err := r.answer.Next()
	if r.got = append(r.got, records...); !errors.Is(err, io.EOF) {
		return false, err
	}
	w.merge(&r.simNode, r.got, false)
	r.after = r.answer.After
	if b := r.answer.Bound; r.answer.Known && (!r.known || r.sentAt-b > r.asOf) {
		r.asOf, r.known = r.sentAt-b, true
	}
	return true, nil
}
