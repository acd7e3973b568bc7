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

// Readiness returns the verifier's own reasons for answering checks with 503, which add to the state of its node. It is
// not for applications.
//
// At startup, the configured issuers are compared with those recorded in the revocation list. Until they have passed
// that comparison, Readiness may wait for the node's database, as a check does.
func (v *Verifier) Readiness() readiness.State {
	state := readiness.State{LacksKeys: v.lacksAllKeys(), Mismatch: v.keeper.Mismatch()}
	if refused := v.recentRefusal(); refused != nil {
		state.Refusal = refused.Reason
		if refused.Advice != "" {
			state.Refusal += "; " + refused.Advice
		}
		state.WasStale = refused == errStale
	}
	return state
}

// lacksAllKeys reports whether every issuer of access tokens fetches its keys from a URL, and none has a key. It is
// false if there is no such issuer.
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
// Both Readiness and CheckStats.Unavailable report only such errors. A 503 needs the operator unless a case below
// exempts it.
func needsOperator(refused *Error) bool {
	switch {
	case Status(refused) != http.StatusServiceUnavailable:
		return false
	case refused == errStaleForRequest, errors.Is(refused, rescind.ErrBehind), errors.Is(refused, rescind.ErrBusy):
		return false
	case errors.Is(refused, ErrUnknownKey): // Any client can name an unknown key, but none can make a fetch fail.
		return errors.Is(refused, errKeysUnreachable)
	case errors.Is(refused, ErrStatus): // A healthy node also answers 503 until it has first fetched a status list.
		return errors.Is(refused, statuslists.ErrUnreachable) || errors.Is(refused, statuslists.ErrTooMany)
	}
	return true
}

// isShownByNodeStatus reports whether the node's own status shows the cause of refused for as long as that cause lasts.
// Readiness need not remember such an error.
func isShownByNodeStatus(refused *Error) bool {
	isListNotReady := refused.Check == "revocation" && errors.Is(refused, ErrNotReady)
	return refused == errClock || isListNotReady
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
	if isShownByNodeStatus(refused) {
		return
	}

	last := &v.lastRefusal
	if !last.mu.TryLock() { // A check must not wait, and the error of any other failing check serves as well.
		return
	}
	defer last.mu.Unlock()
	last.err = refused
	last.at = v.config.Now()
}

// forgetRefusal clears the remembered error. It runs when the issuers' settings change, which may remove the cause.
func (v *Verifier) forgetRefusal() {
	v.lastRefusal.mu.Lock()
	defer v.lastRefusal.mu.Unlock()
	v.lastRefusal.err = nil
}

// recentRefusal returns the error that noteRefusal has last remembered. It returns nil if that error is older than
// refusalKeptFor, or if the keys or status lists that were unreachable have since been fetched.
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
