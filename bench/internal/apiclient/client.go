package apiclient

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync/atomic"
	"time"
)

// Client sends requests to an API. It is safe for concurrent use.
//
// Users have numbers from 1. With a file of tokens, a user's token is the one with that number.
type Client struct {
	Replicas []*Replica

	// Everywhere is nil if the API has no such route.
	Check, Logout, Everywhere *Route

	login                   *Route
	beforeLogin, refresh    *Route // Each is nil without its flag.
	headers, refreshHeaders []header
	needed                  []place // These placeholders need a value after a login.
	accept                  []byte
	tokenFrom, tokenTo      place
	tokens                  []Token // These are the tokens of --tokens-file.

	userPrefix        string          // The prefix keeps this run's users apart from the API's own, and another run's.
	elsewhere         *http.Transport // This pool serves the routes at other services.
	patience, timeout time.Duration

	// survey is nil until some token has passed at every replica, which shows that the flags are right.
	survey atomic.Pointer[survey]

	renewsItself atomic.Bool // See [Client.RenewsItself].
}

// Open validates the description, reads its files and resolves its names. It sends no request. The caller must close
// the client.
func (d Description) Open(ctx context.Context) (*Client, error) {
	c := &Client{userPrefix: fmt.Sprintf("load-%08x-", rand.Uint32()), patience: d.Patience, timeout: d.Timeout}
	if err := c.readRoutes(d); err != nil {
		return nil, err
	}
	if err := c.readCredentials(d); err != nil {
		return nil, err
	}
	if err := c.collectPlaceholders(); err != nil {
		return nil, err
	}

	var err error
	if c.elsewhere, err = d.newPool(); err != nil {
		return nil, err
	}
	if c.Replicas, err = d.openReplicas(ctx, c.elsewhere); err != nil {
		return nil, err
	}
	return c, nil
}

func (c *Client) readRoutes(d Description) (err error) {
	if c.login, err = parseRoute("login", d.Login); err != nil {
		return err
	}
	if c.Check, err = parseRoute("check", d.Check); err != nil {
		return err
	}
	if c.Check.service != "" {
		return errors.New("--check goes to each URL of --api, so give only a method and a path, such as 'GET /me'")
	}
	c.accept = []byte(d.Accept)
	if c.Logout, err = parseRoute("logout", d.Logout); err != nil {
		return err
	}
	if d.BeforeLogin != "" {
		if c.beforeLogin, err = parseRoute("before-login", d.BeforeLogin); err != nil {
			return err
		}
	}
	if d.Refresh != "" {
		if c.refresh, err = parseRoute("refresh", d.Refresh); err != nil {
			return err
		}
	}
	if d.Everywhere != NoRoute {
		c.Everywhere, err = parseRoute("logout-everywhere", d.Everywhere)
	}
	return err
}

func (c *Client) readCredentials(d Description) (err error) {
	if c.headers, err = parseHeaders("header", d.Headers); err != nil {
		return err
	}
	if c.refreshHeaders, err = parseHeaders("refresh-header", d.RefreshHeaders); err != nil {
		return err
	}
	if c.tokenFrom, err = parsePlace("token-from", d.TokenFrom, inJSON, inHeader, inCookie); err != nil {
		return err
	}
	if c.tokenTo, err = parsePlace("token-to", d.TokenTo, inHeader, inCookie); err != nil {
		return err
	}

	switch {
	case d.TokensFile != "":
		c.tokens, err = readTokens(d.TokensFile, c.tokenTo)
	case c.login.body.isEmpty():
		c.login.body, err = parseBody("login-body", d.LoginBody)
	case d.LoginBody != defaultLoginBody:
		err = errors.New("--login has a body after its path, so remove --login-body")
	}
	return err
}

// collectPlaceholders sets c.needed, and fails if no answer could give some placeholder a value.
func (c *Client) collectPlaceholders() error {
	c.needed = slices.Concat(c.Check.holes(), c.Logout.holes(), c.Everywhere.holes(), c.refresh.holes())
	for _, h := range slices.Concat(c.headers, c.refreshHeaders) {
		c.needed = append(c.needed, h.value.holes...)
	}

	if c.tokens != nil {
		if missing, isMissing := c.tokens[0].lacks(c.needed); isMissing {
			return fmt.Errorf("--tokens-file replaces the login, so nothing gives a value for {%s}", missing)
		}
		return nil
	}
	visitor := c.newVisitor(1)
	if missing, isMissing := visitor.lacks(c.beforeLogin.holes()); isMissing {
		return fmt.Errorf("--before-login is the first request, so nothing gives it a value for {%s}", missing)
	}
	if missing, isMissing := visitor.lacks(c.login.holes()); isMissing && c.beforeLogin == nil {
		return fmt.Errorf("the login has no value for {%s}; give --before-login with a route that returns it", missing)
	}
	return nil
}

// Close closes the connections.
func (c *Client) Close() {
	c.elsewhere.CloseIdleConnections()
	for _, r := range c.Replicas {
		r.close()
	}
}

// String names the API in a title.
func (c *Client) String() string {
	if c.HasOneURL() {
		return c.Replicas[0].Name
	}
	return fmt.Sprint(len(c.Replicas), " replicas")
}

// HasOneURL reports whether the API may be behind a load balancer, so that two answers may come from two replicas.
func (c *Client) HasOneURL() bool { return len(c.Replicas) == 1 }

// HasOneAccount reports whether all users are the same account, so that one logout may end all tokens.
func (c *Client) HasOneAccount() bool {
	return c.tokens == nil && !c.login.has(theUser) && !c.login.has(theNumber)
}

// HasEverywhere reports whether the API has a route that ends all of a user's tokens.
func (c *Client) HasEverywhere() bool { return c.Everywhere != nil }

// FileTokens returns the number of tokens in --tokens-file, or 0 if users log in.
func (c *Client) FileTokens() int { return len(c.tokens) }

// Ask sends a token to the route of --check. If that accepts it, the token keeps the answer's cookies. A part of a
// login that is redirected also tries the page to which the redirect leads.
func (c *Client) Ask(ctx context.Context, at *Replica, t Token) Answer {
	a := c.askOnce(ctx, at, t)
	if t.isPart() && t.checksWithCookies && a.isRedirect() {
		return c.askAfterLoginPage(ctx, at.pinned(), t, a)
	}
	return a
}

func (c *Client) askOnce(ctx context.Context, at *Replica, t Token) Answer {
	a := c.send(ctx, at, c.Check, t)
	a.Way = t.way

	switch {
	case a.Accepted():
		a.isTurnedAway = !bytes.Contains(a.body, c.accept)
	case a.isRedirect() || a.Status == http.StatusBadRequest:
		a.isTurnedAway = len(c.accept) > 0 || t.way != ""
	case a.Status == http.StatusUnprocessableEntity: // A variant may lack the token that the API expects.
		a.isTurnedAway = t.way != ""
	}

	if a.Accepted() {
		t.keep(a.cookies())
	}
	return a
}

// LogOut sends a token to c.Logout or c.Everywhere. It succeeds with 2xx, and with the redirects by which a browser
// leaves a form. Only the token's fate shows whether such a redirect was a logout; see [Client.CheckRedirect].
func (c *Client) LogOut(ctx context.Context, at *Replica, route *Route, t Token) (Answer, error) {
	cookies := t.jar.all()
	a := c.send(ctx, at, route, t)
	a.browserCookies = cookies
	if a.Accepted() || a.Status == http.StatusFound || a.Status == http.StatusSeeOther {
		return a, nil
	}
	return a, a.Err()
}

// CheckRedirect returns an error if a logout's answer is a redirect after which even the user's browser would still be
// logged in. Call it if the token has outlived that logout: the redirect may then have led to a login page.
func (c *Client) CheckRedirect(ctx context.Context, at *Replica, t Token, logout Answer) error {
	deletesToken := func(set cookie) bool { return set.isDeleted && t.isInCookie(set.name) }
	if !logout.isRedirect() || slices.ContainsFunc(logout.cookies(), deletesToken) {
		return nil
	}

	// Rails and Flask replace the session's cookie with an anonymous one. The browser lacks what the thief has got
	// since the logout, such as a new session in return for a cookie for "remember me".
	browser := t
	browser.jar = &jar{cookies: applyCookies(logout.browserCookies, logout.cookies())}
	if c.Ask(ctx, at, browser).Refused() {
		return nil
	}
	return logout.Err()
}
