package compare

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"sync/atomic"
	"time"

	"rescind/bench/internal/fixture"
	"rescind/bench/internal/measure"
)

const (
	leakRate  = 40                    // logouts a second, of each subject
	leakEvery = 10 * time.Millisecond // how often each API of each subject is asked meanwhile
)

// leakResult is what became of tokens that were logged out while checks ran.
type leakResult struct {
	tokens   int // tokens that were logged out
	leaked   int // logged-out tokens that were accepted after the window
	live     int // tokens that were never logged out
	refused  int // live tokens that were refused
	withheld int // tokens for which some check got no verdict
}

// measureLeaks logs tokens out at both APIs of every subject and checks at both, all subjects at once, because it
// measures correctness and not speed.
func (c *comparison) measureLeaks(ctx context.Context) error {
	return measure.Parallel(ctx, len(c.subjects), len(c.subjects), func(i int) error {
		s := c.subjects[i]
		t, err := newLeakTrial(s, c.pool, c.window, int(leakRate*c.leak.Seconds()))
		if err != nil {
			return err
		}
		err = t.run(ctx)
		s.leaks = t.result()
		return err
	})
}

// leakTrial measures the leaks of one contender.
type leakTrial struct {
	subject *contender
	window  time.Duration
	clock   measure.Clock
	all     []*watchedToken // those to be logged out come first
	logouts int
	ended   atomic.Int64 // how many have been logged out
}

// watchedToken is a token, what the oracle knows of it, and what went wrong.
type watchedToken struct {
	*fixture.Token
	end    measure.Logout
	truth  measure.TokenHistory
	wrongs [5]atomic.Bool // by measure.Verdict
}

func newLeakTrial(s *contender, p *fixture.Signer, window time.Duration, logouts int) (*leakTrial, error) {
	tokens, err := p.Fresh(logouts + logouts/4)
	if err != nil {
		return nil, err
	}
	t := &leakTrial{subject: s, window: window, clock: measure.NewClock(), logouts: logouts}
	for _, raw := range tokens {
		w := &watchedToken{Token: raw}
		w.truth.Logouts = []*measure.Logout{&w.end}
		t.all = append(t.all, w)
	}
	return t, nil
}

func (t *leakTrial) run(ctx context.Context) error {
	for i := range t.subject.apis {
		defer measure.Every(leakEvery, func() { t.check(ctx, i, t.pick()) })()
	}
	errs := make([]error, t.logouts)
	err := measure.OpenLoop(ctx, leakRate, t.logouts, func(i int, _ time.Time) { errs[i] = t.logOut(ctx, i) })
	if err := errors.Join(append(errs, err)...); err != nil {
		return err
	}
	measure.Sleep(ctx, t.window+10*time.Millisecond) // The window of the last logout must pass too.
	for i := range t.subject.apis {
		for _, w := range t.all {
			t.check(ctx, i, w)
		}
	}
	return nil
}

// logOut logs one token out at one of the APIs.
func (t *leakTrial) logOut(ctx context.Context, i int) error {
	w := t.all[i]
	w.end.Call(t.clock.Now())
	if err := t.subject.apis[i%2].revoke(ctx, w.ID()); err != nil {
		return fmt.Errorf("log out at %s: %w", t.subject.name, err)
	}
	w.end.Ack(t.clock.Now())
	t.ended.Add(1)
	return nil
}

// pick returns any token, or half of the time one that is logged out.
func (t *leakTrial) pick() *watchedToken {
	if n := int(t.ended.Load()); n > 0 && rand.N(2) == 0 {
		return t.all[rand.N(n)]
	}
	return t.all[rand.N(len(t.all))]
}

func (t *leakTrial) check(ctx context.Context, node int, w *watchedToken) {
	a := measure.Response{Node: node, Asked: t.clock.Now()}
	refused, err := t.subject.apis[node].check(ctx, w.Token)
	a.Answered = t.clock.Now()
	if refused {
		a.Status = http.StatusUnauthorized
	} else if err == nil {
		a.Status = http.StatusOK
	}
	w.wrongs[w.truth.Judge(a, t.window)].Store(true)
}

func (t *leakTrial) result() leakResult {
	r := leakResult{tokens: t.logouts, live: len(t.all) - t.logouts}
	for _, w := range t.all {
		if w.wrongs[measure.WronglyAccepted].Load() || w.wrongs[measure.AcceptedAgain].Load() {
			r.leaked++
		}
		if w.wrongs[measure.WronglyRefused].Load() {
			r.refused++
		}
		if w.wrongs[measure.Unanswered].Load() {
			r.withheld++
		}
	}
	return r
}
