package token

import (
	"cmp"
	"context"
	"sync"
	"time"

	"rescind"
	"rescind/internal/base/problem"
	"rescind/internal/protocol/nodeapi"
	"rescind/token/internal/checkers"
	"rescind/token/internal/names"
)

// exceptions returns the lookups that find a "log out all other sessions" for v's subject.
func (v *Verified) exceptions() []rescind.Token {
	if v.names == nil {
		return nil
	}
	return v.names.exceptions
}

// halves returns the 32 subset-cover keys of v's session; see names.Halves. "Log out all other sessions" revokes at
// least one of them for every session but the surviving one.
func (v *Verified) halves(exception rescind.Token) []rescind.Token {
	return names.Halves(exception, v.Token.Session, false)
}

// endedAsOther reports whether "log out all other sessions" has ended v's session, and returns the revoked key.
func (v *Verified) endedAsOther(c Checker) (half rescind.Token, ended bool) {
	for _, exception := range v.exceptions() {
		if c.Check(exception) != rescind.Revoked {
			continue
		}
		for _, half := range v.halves(exception) {
			if c.Check(half) == rescind.Revoked {
				return half, true
			}
		}
	}
	return half, false
}

// watchAsOther calls end when "log out all other sessions" ends v's session. To save memory, it watches the
// subset-cover keys only after the first such logout of the subject.
func (v *Verified) watchAsOther(w Watcher, exception rescind.Token, end func()) (stop func()) {
	excepted, begin := context.WithCancel(context.Background())
	watching := make(chan []func(), 1)
	notBegun := context.AfterFunc(excepted, func() { // runs on its own goroutine; the Watcher may hold a lock
		var stops []func()
		for _, half := range v.halves(exception) {
			stops = append(stops, w.WatchToken(half, end))
		}
		watching <- stops
	})
	stopFirst := w.WatchToken(exception, begin)
	return sync.OnceFunc(func() {
		if stopFirst(); !notBegun() {
			for _, stop := range <-watching {
				stop()
			}
		}
	})
}

var errSignedInElsewhere = refuse(ErrSignedInElsewhere, "revocation", "a later login has ended the token's session")

// displacedByLogin reports whether a revoked token has ended only because a later login allowed a single session.
func (v *Verified) displacedByLogin(c Checker) bool {
	t := v.Token
	if !v.issuer.AuthTime || t.Subject == "" {
		return false
	}
	revoked := func(id string, at rescind.Millis) bool {
		return c.Check(rescind.Token{Issuer: t.Issuer, ID: id, IssuedAt: at}) == rescind.Revoked
	}
	displaced := v.onePerClient && revoked(names.ClientSessionID(t.Subject, t.ClientID), t.IssuedAt) ||
		revoked(names.DisplacedID(t.Subject), t.IssuedAt)
	if !displaced || revoked(names.LoginsID(t.Subject), cmp.Or(v.loginAt, t.IssuedAt)) {
		return false
	}
	t.Subject = ""
	return c.Check(t) != rescind.Revoked // This looks up the token's ID, session, client, key and issuer.
}

// surviveLogins moves the issue time of a one-time token past the logins that have ended its subject's sessions, so
// that an emailed link still works after a login. Such a login revokes the subject and records its cutoff under
// names.DisplacedID. The token keeps its issue time if any logout covers it, if it belongs to a session, which the login
// has ended, or if it predates the list, which may have forgotten its use.
func (v *Verified) surviveLogins(c Checker, loginAt rescind.Millis) {
	t := v.Token
	if t.Session != "" {
		return
	}
	revoked := func(id string, at rescind.Millis) bool {
		return c.Check(rescind.Token{Issuer: t.Issuer, ID: id, IssuedAt: at}) == rescind.Revoked
	}
	// A login stores names.LinksID first, so it must be read last.
	displaced := checkers.Cutoff(c, rescind.Token{Issuer: t.Issuer, ID: names.DisplacedID(t.Subject)}, v.at)
	if displaced < t.IssuedAt {
		return
	}
	if revoked(names.LoginsID(t.Subject), loginAt) || revoked(names.LinksID(t.Subject), t.IssuedAt) {
		return
	}
	t.ID, t.Subject = "", "" // What remains is the client, the key, the issuer and the time of issue.
	if verdict := c.Check(t); verdict == rescind.Valid || verdict == rescind.Stale {
		v.Token.IssuedAt = displaced + 1
	}
}

var errSuspended = refuse(problem.ErrSubjectSuspended, "revocation", "the token's subject is suspended")

// suspended reports whether checker knows the token's subject to be suspended, under any of its names.
func (v *Verified) suspended(checker *nodeapi.Adapter) bool {
	if _, ok := checker.SuspendedUntil(v.Token.Issuer, v.Token.Subject); ok {
		return true
	}
	for name := range v.heldNames {
		if _, ok := checker.SuspendedUntil(name.Issuer, name.Subject); ok {
			return true
		}
	}
	return false
}

// revokedError returns the error for the token, which checker has refused.
func (v *Verified) revokedError(checker *nodeapi.Adapter) error {
	if v.suspended(checker) {
		return errSuspended
	}
	return errRevoked
}

// suspendedUntil returns the end of the suspension that f has found, or the zero time.
func (f Finding) suspendedUntil(checker *nodeapi.Adapter) time.Time {
	if f.Scope != rescind.ScopeSub {
		return time.Time{}
	}
	until, _ := checker.SuspendedUntil(f.key.Issuer, f.key.ID)
	return until
}

// errPredatedNoIat may refuse a token from a new login, because the token's time of issue is only an estimate.
var errPredatedNoIat = refuseClaim(ErrPredated, "revocation", "iat",
	"the token has no iat, so it counts as issued before the revocation list was started; log in again",
	"add iat to the tokens; without it, a token from a new login can be refused too")

// logNoIatEvery limits a warning whose cause clients can repeat at will.
const logNoIatEvery = time.Minute

// lateEmptyUntil covers both causes, because a verifier does not know its node's settings.
const lateEmptyUntil = "store.empty-until (RESCIND_STORE_EMPTY_UNTIL) is not set, or its time had passed when the " +
	"list started; only for a first deployment, set it to a future time, and restart one replica"

// predatedError returns the error for a token that the Checker has found to be rescind.Predated.
func (v *Verifier) predatedError(t *Verified) error {
	if t.hasIat {
		// Warn here and not when the list starts, because only an older token shows that users are affected.
		v.addFacts(t, refusedAsPredated)
		return errPredated
	}
	now, next := rescind.MillisOf(v.config.Now()), v.nextNoIatLog.Load()
	if int64(now) >= next && v.nextNoIatLog.CompareAndSwap(next, int64(now.Add(logNoIatEvery))) {
		v.config.Logger.Warn("refused a token without iat, which counts as issued before the revocation list was "+
			"started, although it may come from a new login; add iat to the tokens; "+lateEmptyUntil, "iss", t.Token.Issuer)
	}
	return errPredatedNoIat
}
