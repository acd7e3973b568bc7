package token

// This file finds out why a verifier answers checks with 503. Package readiness has the rule that uses the result.

import (
	"errors"
	"sync"
	"time"

	"rescind"
	"rescind/internal/tokens/readiness"
)

// refusalKeptFor is how long Readiness reports a check that got 503.
const refusalKeptFor = 5 * time.Minute

// Readiness returns what the verifier adds to the state of its node. Until the issuers have passed their comparison
// with the list, it may wait for the node's database, as a check does. It is not for applications.
func (v *Verifier) Readiness() readiness.State {
	state := readiness.State{LacksKeys: v.lacksAllKeys(), Mismatch: v.names.Mismatch()}
	if refused := v.recentRefusal(); refused != nil {
		state.Refusal = refused.Reason
		if refused.Advice != "" {
			state.Refusal += "; " + refused.Advice
		}
		state.WasStale = errors.Is(refused, ErrStale)
	}
	return state
}

func (v *Verifier) lacksAllKeys() bool {
	lacks := false
	for _, t := range v.trust.Load().issuers {
		if t.EventsOnly {
			continue
		}
		if t.remote == nil || v.Report().keySource(t).Keys > 0 {
			return false
		}
		lacks = true
	}
	return lacks
}

// lastRefusal holds the latest check that got 503. Its zero value holds none.
type lastRefusal struct {
	mu  sync.Mutex // mu guards the fields below. A check never waits for it.
	err error
	at  time.Time

	// failedFetches is the number of failed fetches of keys at the first refusal of the present series. A series ends
	// with a pause of refusalKeptFor.
	failedFetches uint64
}

// noteRefusal remembers that a check got 503. If another check is doing the same, that check's cause is as good.
func (v *Verifier) noteRefusal(err error) {
	last := &v.lastRefusal
	if !last.mu.TryLock() {
		return
	}
	defer last.mu.Unlock()

	now := v.config.Now()
	if last.err == nil || now.Sub(last.at) > refusalKeptFor {
		last.failedFetches = v.failedFetches(rescind.Ever)
	}
	last.err = err
	last.at = now
}

// forgetRefusal is for a change of the issuers' settings, which may have removed the cause.
func (v *Verifier) forgetRefusal() {
	v.lastRefusal.mu.Lock()
	defer v.lastRefusal.mu.Unlock()
	v.lastRefusal.err = nil
}

// recentRefusal returns the latest refusal, or nil if its cause is over or the node's own status shows that cause. A
// cause that is not listed here counts as lasting.
func (v *Verifier) recentRefusal() *Error {
	last := &v.lastRefusal
	last.mu.Lock()
	defer last.mu.Unlock()

	// A check fails with another type of error if its client goes away while it waits.
	refused, isRefusal := errors.AsType[*Error](last.err)
	if !isRefusal || v.config.Now().Sub(last.at) > refusalKeptFor {
		return nil
	}

	mayLast := true
	switch {
	case errors.Is(refused, ErrStale): // The caller knows the node's status.
	case refused.Check == "revocation", errors.Is(refused, errClock): // The node was not ready, or lacked a version.
		mayLast = false
	case errors.Is(refused, ErrUnknownKey): // Any client can name an unknown key, but none can make a fetch fail.
		mayLast = v.failedFetches(rescind.MillisOf(last.at)) > last.failedFetches
	case errors.Is(refused, ErrStatus):
		mayLast = v.lacksStatusList()
	}
	if !mayLast {
		return nil
	}
	return refused
}

// failedFetches counts the failed fetches of those issuers whose keys have not been fetched since the given time.
func (v *Verifier) failedFetches(since rescind.Millis) (count uint64) {
	for _, t := range v.trust.Load().issuers {
		if t.remote != nil && rescind.MillisOf(t.remote.AsOf()) < since {
			count += t.remote.Failed()
		}
	}
	return count
}

func (v *Verifier) lacksStatusList() bool {
	for _, source := range v.Report().StatusSources() {
		if source.Missing > 0 {
			return true
		}
	}
	return false
}
