package apiclient

// This file logs out while a check is under way. An API that saves a session at the end of each request, as it may
// with a rolling expiry, then saves the session that the logout has just deleted.

import (
	"context"
	"slices"
	"sync"
	"time"

	"rescind/bench/internal/measure"
)

// MaySpan reports whether a check leaves the cookies of a concurrent logout valid. Call it after [Client.Acquire].
func (c *Client) MaySpan() bool {
	s := c.survey.Load()
	return s.acceptsOutdated || !s.token.isRenewed()
}

// LogOutDuringCheck sends a check and then the logout, and returns the logout's answer once both have ended. It drops
// the check's answer with its cookies, so the token passes later only if the server has kept or restored it.
//
// The logout must take effect after the check has read the session, and before it saves it. The client cannot see those
// moments, so successive attempts give the check different head starts.
func (c *Client) LogOutDuringCheck(ctx context.Context, at *Replica, t Token, attempt int) (logout Answer, err error) {
	// Each request gets an open connection, because a handshake would change their order.
	forCheck, forLogout := at.Spread().pinned(), at.Spread().pinned()
	c.Ask(ctx, forCheck, t)
	sample := c.Ask(ctx, forLogout, t)
	headStarts := []time.Duration{time.Millisecond, 0, sample.Received.Sub(sample.Sent) / 2}

	var sending sync.WaitGroup
	sending.Go(func() {
		measure.Sleep(ctx, headStarts[attempt%len(headStarts)])
		logout, err = c.LogOut(ctx, forLogout, c.Logout, t)
	})
	check := c.send(ctx, forCheck, c.Check, t)
	sending.Wait()

	// If the check has replaced a CSRF cookie, a redirect may be the logout's refusal.
	isNeeded := func(set cookie) bool { return slices.Contains(c.needed, place{kind: inCookie, name: set.name}) }
	if err == nil && slices.ContainsFunc(check.cookies(), isNeeded) {
		err = c.CheckRedirect(ctx, at, t, logout)
	}
	return logout, err
}
