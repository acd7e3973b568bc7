package token

// This file finds out why a verifier answers checks with 503. Package readiness has the rule that uses the result.

import (
	"errors"
	"net/http"
	"sync"
	"time"

	"rescind"
	"rescind/internal/tokens/readiness"
	"rescind/token/internal/statuslists"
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
		state.WasStale = refused == errStale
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

// needsOperator reports whether refused is a 503 that no client can cause while the node and its issuers are healthy.
// The status and the alert both go by it. A cause that is not listed here needs the operator.
func needsOperator(refused *Error) bool {
	switch {
	case Status(refused) != http.StatusServiceUnavailable:
		return false
	case refused == errStaleForRequest, errors.Is(refused, rescind.ErrBehind), errors.Is(refused, rescind.ErrBusy):
		return false
	case errors.Is(refused, ErrUnknownKey): // Any client can name an unknown key, but none can make a fetch fail.
		return errors.Is(refused, errKeysUnreachable)
	case errors.Is(refused, ErrStatus): // The first token that refers to a list gets 503 too.
		return errors.Is(refused, statuslists.ErrUnreachable) || errors.Is(refused, statuslists.ErrTooMany)
	}
	return true
}

// meansNodeIsNotReady reports whether the node's own status shows the cause of refused for as long as it lasts.
func meansNodeIsNotReady(refused *Error) bool {
	return refused == errClock || refused.Check == "revocation" && errors.Is(refused, ErrNotReady)
}

// lastRefusal holds the latest refusal that Readiness may report. Its zero value holds none.
type lastRefusal struct {
	mu  sync.Mutex // mu guards the fields below. A check never waits for it.
	err *Error
	at  time.Time
}

// noteRefusal counts and remembers a check's error if it needs the operator.
func (v *Verifier) noteRefusal(err error) {
	// A check fails with another type of error if its client goes away while it waits.
	refused, isRefusal := errors.AsType[*Error](err)
	if !isRefusal || !needsOperator(refused) {
		return
	}
	v.unavailable.Add(1)
	if meansNodeIsNotReady(refused) {
		return
	}

	last := &v.lastRefusal
	if !last.mu.TryLock() { // The cause of the check that holds the lock is as good.
		return
	}
	defer last.mu.Unlock()
	last.err = refused
	last.at = v.config.Now()
}

// forgetRefusal is for a change of the issuers' settings, which may have removed the cause.
func (v *Verifier) forgetRefusal() {
	v.lastRefusal.mu.Lock()
	defer v.lastRefusal.mu.Unlock()
	v.lastRefusal.err = nil
}

// recentRefusal returns the latest refusal that needs the operator. It returns nil if the cause is over, or if the
// node's status already reports it.
func (v *Verifier) recentRefusal() *Error {
	last := &v.lastRefusal
	last.mu.Lock()
	defer last.mu.Unlock()

	switch {
	case last.err == nil, v.config.Now().Sub(last.at) > refusalKeptFor:
		return nil
	case errors.Is(last.err, ErrUnknownKey) && !v.hasUnreachableIssuer():
		return nil
	case errors.Is(last.err, statuslists.ErrUnreachable) && !v.lacksStatusList():
		return nil
	}
	return last.err
}

func (v *Verifier) hasUnreachableIssuer() bool {
	for _, t := range v.trust.Load().issuers {
		if t.isUnreachable() {
			return true
		}
	}
	return false
}

func (v *Verifier) lacksStatusList() bool {
	for _, source := range v.Report().StatusSources() {
		if source.Missing > 0 {
			return true
		}
	}
	return false
}
