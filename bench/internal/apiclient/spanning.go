package apiclient

// This file logs out while a check is under way. An API that saves a session at the end of each request, as it may
// with a rolling expiry, then saves the session that the logout has just deleted.

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"rescind/bench/internal/measure"
)

// ErrNeverPassed is the error of a spanned logout whose token no check has accepted. Its refusal would prove nothing.
var ErrNeverPassed = errors.New("the token has not passed before its logout")

// SpansFirstCheck reports whether an attempt of [Client.LogOutDuringCheck] needs a token that no check has used. Only
// such a token makes the spanning check fill a cache.
func SpansFirstCheck(attempt int) bool { return attempt%6 == 0 }

// MaySpan reports whether a check leaves the cookies of a concurrent logout valid. Call it after [Client.Acquire].
func (c *Client) MaySpan() bool {
	s := c.survey.Load()
	return s.acceptsOutdated || !s.token.isRenewed()
}

// LogOutDuringCheck sends a check and then the logout, and returns the logout's answer once both have ended. It drops
// the check's answer with its cookies, so the token passes later only if the server has kept or restored it.
//
// The logout must take effect after the check has read the session, and before it saves it. The client cannot see those
// moments, so the check gets these head starts in turn: 1 ms, none, and a varying share of its duration.
func (c *Client) LogOutDuringCheck(ctx context.Context, at *Replica, t Token, attempt int) (logout Answer, err error) {
	forCheck, forLogout := at.Spread().pinned(), at.Spread().pinned()
	isFirst := SpansFirstCheck(attempt)
	var sample Answer
	if !isFirst { // Each request gets an open connection, because a handshake would change their order.
		c.Ask(ctx, forCheck, t)
		sample = c.Ask(ctx, forLogout, t)
	}
	tenths := []time.Duration{9, 5, 7, 3, 1}
	share := sample.Received.Sub(sample.Sent) * tenths[attempt/3%len(tenths)] / 10
	headStarts := []time.Duration{time.Millisecond, 0, share}

	var sending sync.WaitGroup
	sending.Go(func() {
		measure.Sleep(ctx, headStarts[attempt%len(headStarts)])
		logout, err = c.LogOut(ctx, forLogout, c.Logout, t)
	})
	check := c.send(ctx, forCheck, c.Check, t)
	sending.Wait()

	if err == nil && isFirst && (!check.Accepted() || !bytes.Contains(check.body, c.accept)) {
		return logout, ErrNeverPassed
	}

	// A redirect may be the logout's refusal if the check has replaced a CSRF cookie, or is the first to set a cookie.
	isNeeded := func(set cookie) bool {
		return isFirst || slices.Contains(c.needed, place{kind: inCookie, name: set.name})
	}
	if err == nil && slices.ContainsFunc(check.cookies(), isNeeded) {
		err = c.CheckRedirect(ctx, at, t, logout)
	}
	return logout, err
}
