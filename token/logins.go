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
