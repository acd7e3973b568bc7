package token

// Package issuer can end a user's other sessions: on request, or at a login that allows a single session. This file
// finds the records of both.

import (
	"cmp"
	"context"
	"sync"

	"rescind"
	"rescind/token/internal/names"
)

// exceptions returns the lookups that find a "log out all other sessions" for v's subject.
func (v *Verified) exceptions() []rescind.Token {
	if v.names == nil {
		return nil
	}
	return v.names.exceptions
}

// halves returns the 32 lookups that decide whether a "log out all other sessions" has ended v's session.
//
// Each of 32 bits of a hash of the session ID divides all sessions into two halves. That logout revokes, for each bit,
// the half that does not contain the surviving session. So every other session is in at least one revoked half, unless
// all 32 bits collide. See names.Halves.
func (v *Verified) halves(exception rescind.Token) []rescind.Token {
	return names.Halves(exception, v.Token.Session, false)
}

// endedAsOther reports whether "log out all other sessions" has ended v's session, and returns the revoked half. It
// looks up the halves only if the exception record shows that the subject has used such a logout.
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

// watchAsOther calls end when "log out all other sessions" ends v's session. To save memory, it first watches only the
// exception record, and begins to watch the 32 halves when that record appears.
func (v *Verified) watchAsOther(w Watcher, exception rescind.Token, end func()) (stop func()) {
	// The Watcher may hold a lock when it calls back, so AfterFunc adds the further watches on another goroutine.
	exceptionSeen, noteException := context.WithCancel(context.Background())
	stopsOfHalves := make(chan []func(), 1)
	preventWatches := context.AfterFunc(exceptionSeen, func() {
		var stops []func()
		for _, half := range v.halves(exception) {
			stops = append(stops, w.WatchToken(half, end))
		}
		stopsOfHalves <- stops
	})
	stopExceptionWatch := w.WatchToken(exception, noteException)

	return sync.OnceFunc(func() {
		stopExceptionWatch()
		if wasPrevented := preventWatches(); wasPrevented {
			return
		}
		for _, stop := range <-stopsOfHalves {
			stop()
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

	isDisplacedAtClient := v.onePerClient && revoked(names.ClientSessionID(t.Subject, t.ClientID), t.IssuedAt)
	isDisplaced := isDisplacedAtClient || revoked(names.DisplacedID(t.Subject), t.IssuedAt)
	if !isDisplaced {
		return false
	}
	if isLoggedOutToo := revoked(names.LoginsID(t.Subject), cmp.Or(v.loginAt, t.IssuedAt)); isLoggedOutToo {
		return false
	}

	t.Subject = ""
	return c.Check(t) != rescind.Revoked // This looks up the token's ID, session, client, key and issuer.
}
