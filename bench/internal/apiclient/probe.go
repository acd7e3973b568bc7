package apiclient

// This file has the requests that come before a measurement. They are patient, and are not timed.

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"rescind/bench/internal/measure"
)

const (
	retryPause = 250 * time.Millisecond

	// attempts is how often a request is made that gets a server's error, or whose new token is refused. The attempts
	// span more than a second, because many APIs compare the times of logins and logouts in whole seconds.
	attempts = 6
)

// missingTokenStatuses come from APIs that answer 401 only to a bad token, and not to a missing one.
var missingTokenStatuses = []int{http.StatusBadRequest, http.StatusUnprocessableEntity, http.StatusInternalServerError}

// Probe waits until every replica answers, and fails unless the route of --check exists and needs a token.
func (c *Client) Probe(ctx context.Context) error {
	return c.atEachReplica(ctx, func(at *Replica) error {
		a := c.persist(ctx, Answer.Failed, func() Answer { return c.Ask(ctx, at, Token{isMadeUp: true}) })
		switch {
		case a.Accepted():
			return a.errorf("it accepts a request without any token, so it cannot show a logout. %s",
				c.explainOpenRoute(ctx, at))
		case a.Refused(), slices.Contains(missingTokenStatuses, a.Status):
			return nil
		}
		return a.Err()
	})
}

// explainOpenRoute names the --header without which --check refuses a request that has no token, if there is one.
func (c *Client) explainOpenRoute(ctx context.Context, at *Replica) string {
	const advice = "a route that needs a login, or --accept with a text that only a logged-in user gets"
	for _, h := range c.headers {
		if c.Ask(ctx, at, Token{isMadeUp: true, omittedHeader: h.name}).Refused() {
			return fmt.Sprintf("--header '%s' lets that request in, and goes with every request. If only the login "+
				"needs it, log in by hand, and give --tokens-file in its place. Otherwise give %s", h.name, advice)
		}
	}
	return "Give " + advice
}

// Acquire returns a token of the user that every replica has accepted.
//
// A login right after a logout may give a token that the logout has ended, so Acquire logs in a second time.
func (c *Client) Acquire(ctx context.Context, at *Replica, user int) (t Token, err error) {
	// Reopen one connection to each URL, so that later tokens can reach other workers.
	for _, replica := range c.Replicas {
		replica.Spread().reconnect()
	}

	for range 2 {
		if t, err = c.logInPatiently(ctx, at, user); err != nil {
			return Token{}, err
		}

		err = c.atEachReplica(ctx, func(at *Replica) error { return c.seePass(ctx, at, t) })
		if refusal, ok := errors.AsType[answerError](err); !ok || !refusal.answer.Refused() {
			break
		}
	}
	if err != nil || c.survey.Load() != nil {
		return t, err
	}

	if err := c.surveyVariants(ctx, at, t); err != nil {
		return t, err
	}
	if c.awaitPass(ctx, at, t).Refused() { // The survey's outdated or missing cookie has ended the session.
		return c.Acquire(ctx, at, user)
	}
	return t, nil
}

func (c *Client) logInPatiently(ctx context.Context, at *Replica, user int) (t Token, err error) {
	c.persist(ctx, Answer.Failed, func() (a Answer) {
		t, a, err = c.LogIn(ctx, at, user)
		return a
	})
	return t, err
}

// awaitPass repeats a check that does not pass, because a new session may need time to reach the replica.
func (c *Client) awaitPass(ctx context.Context, at *Replica, t Token) Answer {
	mayPassLater := func(a Answer) bool { return a.Failed() || a.Refused() }
	return c.persist(ctx, mayPassLater, func() Answer { return c.Ask(ctx, at, t) })
}

// seePass returns nil once the replica has accepted the token.
func (c *Client) seePass(ctx context.Context, at *Replica, t Token) error {
	a := c.awaitPass(ctx, at, t)
	switch {
	case a.Accepted():
		return nil
	case !a.Refused():
		return a.Err()
	case c.survey.Load() != nil:
		return a.errorf("it refuses %v before its logout, although an earlier token has passed. "+
			"Has this one expired or been logged out, or does the API block the bench?", t)
	}
	return a.errorf("it refuses %v, sent in %s, before its logout. %s. The bench holds %s",
		t, c.carrierOf(t), c.explainEarlyRefusal(a, t), c.describeHeld(t))
}

func (c *Client) explainEarlyRefusal(a Answer, t Token) string {
	const scheme = "For another scheme than Bearer, give a header such as --header 'Authorization: Token {token}'"
	switch {
	case a.Status/100 == 2:
		return "The body lacks the text of --accept, in which case and blanks count. " +
			"Check that text, --token-from, and that the login succeeds. " + a.contents()
	case c.tokens != nil:
		return "Check --token-to, and that each token is new and has an account of its own. " + scheme
	case t.isCookie():
		return "Check --token-from. A failed login may set a cookie too: " + loginAdvice
	}
	return "Check --token-from and --token-to. " + scheme
}

// TryLogout logs a new token of the user out at the route, and returns that token and the logout's answer. It waits for
// the logout's effect only after a redirect.
func (c *Client) TryLogout(ctx context.Context, route *Route, user int) (Token, Answer, error) {
	at := c.Replicas[0]
	t, err := c.Acquire(ctx, at, user)
	if err == nil {
		err = c.WarmWorkers(ctx, t)
	}
	if err != nil {
		return t, Answer{}, err
	}

	isUnsettled := func(a Answer) bool { return a.Failed() || a.Refused() }
	a := c.persist(ctx, isUnsettled, func() (a Answer) {
		a, err = c.LogOut(ctx, at, route, t)
		return a
	})
	if err == nil {
		if doubt := c.CheckRedirect(ctx, at, t, a); doubt != nil && !c.awaitRefusal(ctx, at, t) {
			err = doubt
		}
	}

	if err != nil && route == c.Everywhere {
		err = fmt.Errorf("%w. Without such a route, give --logout-everywhere %s", err, NoRoute)
	}
	return t, a, err
}

// awaitRefusal reports whether the replica refuses the token within the timeout of a request.
func (c *Client) awaitRefusal(ctx context.Context, at *Replica, t Token) bool {
	for began := time.Now(); time.Since(began) < c.timeout && ctx.Err() == nil; measure.Sleep(ctx, retryPause) {
		if c.Ask(ctx, at, t).Refused() {
			return true
		}
	}
	return false
}

// persist repeats a request while shouldRetry holds, and returns the last answer. It waits for an unavailable API as
// long as the client's patience lasts, and otherwise makes only a few attempts.
func (c *Client) persist(ctx context.Context, shouldRetry func(Answer) bool, request func() Answer) Answer {
	began := time.Now()
	for failures := 0; ; measure.Sleep(ctx, retryPause) {
		a := request()
		hangs := a.route != c.Check && errors.Is(a.cause, context.DeadlineExceeded) // The API has answered a check.
		isHopeless := hangs || isBadCertificate(a.cause) || isNotTLS(a.cause) || ctx.Err() != nil
		if !shouldRetry(a) || isHopeless {
			return a
		}

		if !a.Unavailable() {
			failures++
		}
		if failures == attempts || (a.Unavailable() && time.Since(began) >= c.patience) {
			return a
		}
	}
}

func (c *Client) atEachReplica(ctx context.Context, f func(*Replica) error) error {
	return measure.Parallel(ctx, len(c.Replicas), len(c.Replicas), func(i int) error { return f(c.Replicas[i]) })
}
