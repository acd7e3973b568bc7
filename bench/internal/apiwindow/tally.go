package apiwindow

import (
	"cmp"
	"fmt"
	"slices"
	"sync"
	"time"

	"rescind/bench/internal/apiclient"
	"rescind/bench/internal/measure"
)

// tally collects what a [Thief]'s trials observe. Overlapping trials must use its methods. While no trial runs, the
// Thief reads the fields directly.
type tally struct {
	mu           sync.Mutex // mu guards the fields below.
	trials       Trials
	last         apiclient.Token   // This is the token of the latest finished trial.
	roundTrips   measure.Latencies // These are the durations of the checks that got a verdict.
	warmUps      []float64         // Each warm-up of the workers took this many ms.
	noVerdict    int               // This many checks got a server's error, or no answer.
	failed       []error           // These logouts have failed because the API was unavailable.
	longestPause time.Duration
	exhausted    error // This error has ended the run early, because the API has no more users.
}

func (t *tally) addTrial(trial Trial, token apiclient.Token) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.trials = append(t.trials, trial)
	t.last = token
}

func (t *tally) addFailure(err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.failed = append(t.failed, err)
}

func (t *tally) addWarmUp(took time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.warmUps = append(t.warmUps, measure.Millis(took))
}

func (t *tally) addPause(pause time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.longestPause = max(t.longestPause, pause)
}

func (t *tally) addCheck(a apiclient.Answer) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if a.Failed() {
		t.noVerdict++
	} else {
		t.roundTrips.Add(a.Received.Sub(a.Sent))
	}
}

// markExhausted records that no user is left for another trial. It keeps the first cause.
func (t *tally) markExhausted(cause error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.exhausted = cmp.Or(t.exhausted, cause)
}

func (t *tally) isExhausted() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.exhausted != nil
}

func (t *tally) countTrials() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.trials)
}

// hasTokenOutlivedLogout reports whether some token has passed after its logout's answer.
func (t *tally) hasTokenOutlivedLogout() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.ContainsFunc(t.trials, Trial.hasOutlivedAnswer)
}

// checkFailures returns an error if so many logouts have failed that the others do not show the API's window.
func (t *tally) checkFailures() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	all := len(t.trials) + len(t.failed)
	if len(t.failed)*100 > all*maxFailedPercent {
		return fmt.Errorf("%d of %d logouts have failed; the first: %w", len(t.failed), all, t.failed[0])
	}
	return nil
}
