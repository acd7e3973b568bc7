package apiwindow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"rescind/bench/internal/apiclient"
	"rescind/bench/internal/measure"
)

const (
	// basePause is the pause between two checks. Go's timers are no finer in an idle process.
	basePause = time.Millisecond

	// fastTrials is how many trials may overlap before their pause grows, which bounds the load on the API.
	fastTrials = 4

	// maxTrials is how many trials may overlap at all. Further logouts are late.
	maxTrials = 200

	// waryEvery is how often a trial looks for workers again, while no token has outlived its logout.
	waryEvery = 4

	// maxDelay is how long after the schedule's duration a late logout may still begin, if logouts overlap.
	maxDelay = time.Second

	// maxFailedPercent is the share of logouts that may fail, because the API was unavailable, in a run that counts.
	maxFailedPercent = 10
)

// Schedule says when a [Thief] logs tokens out.
type Schedule struct {
	Rate     int           // Rate is the number of logouts a second.
	Duration time.Duration // Logouts are due for this long, and there is at least one.

	// EndsOnceEnough ends the run before Duration, once the verdict would not call its logouts too few.
	EndsOnceEnough bool

	// Overlap lets a logout begin while earlier tokens are still followed. One account's logouts never overlap.
	Overlap bool

	// OneWorkerEach states that each URL is one process, so later trials need not look for workers again.
	OneWorkerEach bool
}

// Thief makes trials at one API. Its methods must not be called concurrently.
type Thief struct {
	client  *apiclient.Client
	timeout time.Duration
	first   apiclient.Token // Prepare has got this token for the first trial.
	users   int             // This many users have been used.
	running atomic.Int64    // This many trials are following their token.
	isMixed []atomic.Bool   // Each is true once that URL has accepted a token after refusing it.
	pace    time.Duration   // The latest run has needed this long for each logout.
	revival error           // Confirm sets this error if a logged-out token works again.
	early   *Trial          // Confirm sets this trial, in which the thief has refreshed before the logout.
	spanned Trials          // Confirm sets these trials, in each of which a request has spanned the logout.

	spanRefusals []error // The API has refused these spanned logouts, or has not answered them.
	spanFailure  error   // This error has ended the spanned logouts early.

	mu           sync.Mutex // mu guards the fields below during Run.
	trials       Trials
	last         apiclient.Token   // This is the token of the latest finished trial.
	roundTrips   measure.Latencies // These are the durations of the checks that got a verdict.
	warmUps      []float64         // Each warm-up of the workers took this many ms.
	noVerdict    int               // This many checks got a server's error, or no answer.
	failed       []error           // These logouts have failed because the API was unavailable.
	longestPause time.Duration
	exhausted    error // This error has ended the run early, because the API has no more users.
}

// New returns a Thief that stops checking a token once timeout has elapsed since its logout.
func New(client *apiclient.Client, timeout time.Duration) *Thief {
	return &Thief{
		client:     client,
		timeout:    timeout,
		isMixed:    make([]atomic.Bool, len(client.Replicas)),
		roundTrips: measure.NewLatencies(),
	}
}

// Prepare fails unless the API behaves as it was described, as far as that shows before a logout. Call it before Run.
func (t *Thief) Prepare(ctx context.Context) (err error) {
	if err := t.client.Probe(ctx); err != nil {
		return err
	}
	if t.client.HasRefresh() {
		if err := t.client.ProveRefresh(ctx); err != nil {
			return err
		}
	}
	t.first, err = t.steal(ctx, 1, true)
	return err
}

// Run makes trials on a schedule, and returns them. It makes none once the users have run out. If the trials would not
// show the API's window, it returns an error and no trials.
func (t *Thief) Run(ctx context.Context, s Schedule) (Trials, error) {
	group, trialsCtx := errgroup.WithContext(ctx)
	slots := make(chan struct{}, 1)
	allowedDelay := time.Duration(0)
	if s.Overlap && !t.client.HasOneAccount() {
		slots = make(chan struct{}, maxTrials)
		allowedDelay = maxDelay
	}

	earlier := len(t.trials)
	began := time.Now()
	for i := range max(1, int(float64(s.Rate)*s.Duration.Seconds())) {
		due := began.Add(time.Duration(i) * time.Second / time.Duration(s.Rate))
		measure.Sleep(trialsCtx, time.Until(due))
		select {
		case slots <- struct{}{}:
		case <-trialsCtx.Done():
		}

		isTooLate := i > 0 && time.Since(began) >= s.Duration+allowedDelay
		hasEnough := s.EndsOnceEnough && t.Done()-earlier >= enoughLogouts
		if isTooLate || hasEnough || t.isExhausted() || trialsCtx.Err() != nil {
			break
		}
		if t.needsRestOfFile() {
			t.update(func() { t.exhausted = errRestOfFile })
			break
		}
		t.users++
		user := t.users
		group.Go(func() error {
			err := t.try(trialsCtx, s, user, due)
			if err == nil { // After an error the slot stays taken, so that no further trial begins.
				<-slots
			}
			return err
		})
	}

	if err := cmp.Or(group.Wait(), ctx.Err(), t.checkFailures()); err != nil {
		return nil, err
	}
	trials := t.trials[earlier:]
	t.pace = max(time.Since(began)/time.Duration(max(1, len(trials))), time.Second/time.Duration(s.Rate))
	return trials, nil
}

// try makes one trial, and records its outcome.
func (t *Thief) try(ctx context.Context, s Schedule, user int, due time.Time) (err error) {
	started := time.Now()
	looksAgain := !s.OneWorkerEach && user%waryEvery == 1 && t.isAllClear()
	isWary := t.isWary() || user == 1 || looksAgain
	token := t.first
	if user > 1 {
		token, err = t.steal(ctx, user, isWary)
	}
	if errors.Is(err, apiclient.ErrNoSuchUser) {
		t.update(func() { t.exhausted = cmp.Or(t.exhausted, err) })
		return nil
	}
	if err != nil {
		return err
	}

	t.running.Add(1)
	trial, err := t.pursue(ctx, token, t.replicaOf(user), isWary)
	t.running.Add(-1)
	if err == nil && t.client.HasRefresh() {
		trial.Renewed, err = t.renews(ctx, token, user)
	}
	trial.Due = due
	trial.Started = started

	switch {
	case err == nil:
		t.update(func() {
			t.trials = append(t.trials, trial)
			t.last = token
		})
	case errors.Is(err, apiclient.ErrUnavailable) && user > 1:
		t.update(func() { t.failed = append(t.failed, err) })
	default:
		return err
	}
	return nil
}

// replicaOf returns the replica at which a user logs in and out.
func (t *Thief) replicaOf(user int) int { return (user - 1) % len(t.client.Replicas) }

// isWary reports whether the next trial must allow for several workers behind each URL. That takes requests which
// make a window less exact. So the first trial does it, and all later ones only once a URL has shown several workers.
func (t *Thief) isWary() bool { return t.Done() == 0 || t.hasWorkers() }

// isAllClear reports whether no token has passed after its logout's answer. There is then no window that a search for
// workers could shorten.
func (t *Thief) isAllClear() (is bool) {
	t.update(func() { is = !slices.ContainsFunc(t.trials, Trial.hasOutlivedAnswer) })
	return is
}

// hasWorkers reports whether some URL has accepted a token after refusing it.
func (t *Thief) hasWorkers() bool {
	for i := range t.isMixed {
		if t.isMixed[i].Load() {
			return true
		}
	}
	return false
}

// steal returns a token that has passed at every replica, so that their caches hold it.
func (t *Thief) steal(ctx context.Context, user int, isWary bool) (apiclient.Token, error) {
	token, err := t.client.Acquire(ctx, t.client.Replicas[t.replicaOf(user)], user)
	if err != nil {
		return token, err
	}
	if !isWary {
		t.client.WarmVariants(ctx, token)
		return token, nil
	}

	began := time.Now()
	err = t.client.WarmWorkers(ctx, token)
	took := measure.Millis(time.Since(began))
	t.update(func() { t.warmUps = append(t.warmUps, took) })
	return token, err
}

// checkFailures returns an error if so many logouts have failed that the others do not show the API's window.
func (t *Thief) checkFailures() error {
	all := len(t.trials) + len(t.failed)
	if len(t.failed)*100 > all*maxFailedPercent {
		return fmt.Errorf("%d of %d logouts have failed; the first: %w", len(t.failed), all, t.failed[0])
	}
	return nil
}

// Done returns the number of finished trials. It may be called during Run.
func (t *Thief) Done() (n int) {
	t.update(func() { n = len(t.trials) })
	return n
}

// pause returns the present pause between two checks.
func (t *Thief) pause() time.Duration {
	pause := basePause * time.Duration(max(1, (t.running.Load()+fastTrials-1)/fastTrials))
	t.update(func() { t.longestPause = max(t.longestPause, pause) })
	return pause
}

func (t *Thief) countCheck(a apiclient.Answer) {
	t.update(func() {
		if a.Failed() {
			t.noVerdict++
		} else {
			t.roundTrips.Add(a.Received.Sub(a.Sent))
		}
	})
}

func (t *Thief) isExhausted() (is bool) {
	t.update(func() { is = t.exhausted != nil })
	return is
}

func (t *Thief) update(change func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	change()
}
