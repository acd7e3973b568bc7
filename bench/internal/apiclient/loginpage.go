package apiclient

// This file follows the only redirect that the client follows. Some applications look at a cookie for "remember me"
// only on their login page, so a check that leads there has not yet refused that cookie.

import (
	"context"
	"net/http"
	"slices"
	"strings"
)

// askAfterLoginPage visits the page to which a check has redirected the token, and repeats that check with the cookies
// that it has got on the way. The token keeps those only if they pass, because they may be an anonymous session.
func (c *Client) askAfterLoginPage(ctx context.Context, at *Replica, t Token, check Answer) Answer {
	route, isWithin := check.redirectWithin(at.base)
	if !isWithin {
		return check
	}

	visitor := t
	visitor.jar = t.jar.with(check.liveCookies()...)
	page := c.send(ctx, at, route, visitor)
	if page.Failed() || page.Status == http.StatusTooManyRequests {
		return page
	}

	visitor.jar = visitor.jar.with(page.liveCookies()...)
	again := c.askOnce(ctx, at, visitor)
	if again.Accepted() {
		t.keep(slices.Clone(visitor.jar.all()))
	}
	return again
}

// redirectWithin returns the route to which the answer redirects, and whether that lies within the URL base.
func (a Answer) redirectWithin(base string) (route *Route, isWithin bool) {
	target, err := a.request.URL.Parse(a.header.Get("Location"))
	if err != nil {
		return nil, false
	}
	if target.Host == a.request.Host { // --header may have given the API another name than its URL.
		target.Host = a.request.URL.Host
	}

	// The API has chosen this path, so it has no placeholders, and messages do not show it.
	path, isWithin := strings.CutPrefix(target.String(), base+"/")
	shown := a.route.shown + " (the page to which it redirects)"
	return &Route{flag: a.route.flag, method: http.MethodGet, shown: shown, path: template{rest: "/" + path}}, isWithin
}

// liveCookies returns the cookies that the answer sets. A thief ignores those that it deletes.
func (a Answer) liveCookies() []cookie {
	return slices.DeleteFunc(a.cookies(), func(c cookie) bool { return c.isDeleted })
}
