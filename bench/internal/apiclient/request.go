package apiclient

// This file builds and sends one request. It decides where the token goes, and which cookies go with it.

import (
	"cmp"
	"context"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"rescind/internal/base/userfile"
)

// send makes one request. It uses a pool directly, and a pool follows no redirect.
func (c *Client) send(ctx context.Context, at *Replica, route *Route, t Token) Answer {
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()

	pool := c.elsewhere
	if route.service == "" {
		pool = at.nextPool()
	}
	a := Answer{route: route, at: cmp.Or(route.service, at.Name), service: c.serviceOf(route)}
	request, err := c.newRequest(ctx, cmp.Or(route.service, at.base), route, t)

	a.Sent = time.Now()
	if err == nil {
		err = a.receive(pool, request)
	}
	a.Received = time.Now()
	a.cause = err
	return a
}

// serviceOf returns the route's service, or "" if that is the API, even where the route names a replica by its URL.
func (c *Client) serviceOf(route *Route) string {
	isNamed := func(r *Replica) bool { return strings.HasPrefix(r.base+"/", route.service+"/") }
	if route.service == "" || slices.ContainsFunc(c.Replicas, isNamed) {
		return ""
	}
	return route.service
}

func (c *Client) newRequest(ctx context.Context, base string, route *Route, t Token) (*http.Request, error) {
	path, _ := route.path.fill(t.valueOf, url.PathEscape)
	query, _ := route.query.fill(t.valueOf, url.QueryEscape)
	content, _ := route.body.fill(t.valueOf, route.body.escape)
	request, err := http.NewRequestWithContext(ctx, route.method, base+path+query, strings.NewReader(content))
	if err != nil {
		return nil, err
	}

	isAuthorized := c.addHeaders(request, route, t)
	request.Host = cmp.Or(request.Header.Get("Host"), request.Host)
	if content != "" && request.Header.Get("Content-Type") == "" {
		request.Header.Set("Content-Type", route.body.contentType())
	}

	// If the user has placed the token, the bench adds it nowhere else. That preserves a client's Basic credentials.
	// A logout whose body has a placeholder keeps them too.
	isBasic := strings.HasPrefix(request.Header.Get(bearer.name), "Basic ")
	isFromClient := isBasic && route.isLogout() && len(route.body.holes) > 0
	isPlaced := isAuthorized || route.has(theToken) || (isFromClient && slices.Contains(t.places, bearer))
	addsToken := !isPlaced && !c.hidesToken(route)
	if addsToken {
		t.addToHeaders(request.Header)
	}
	addCookies(request.Header, c.cookiesFor(request.URL, route, t, addsToken))
	return request, nil
}

// addHeaders adds each header whose placeholders have values. It reports whether it has filled one in Authorization.
func (c *Client) addHeaders(request *http.Request, route *Route, t Token) (isAuthorized bool) {
	add := func(h header, from Token) {
		valueOf := from.valueOf
		if h.name == "Cookie" {
			valueOf = from.rawValueOf
		}
		if value, isComplete := h.value.fill(valueOf, strings.TrimSpace); isComplete {
			request.Header.Add(h.name, value)
			isAuthorized = isAuthorized || h.placesToken()
		}
	}

	var overrides []header
	general := t
	if route == c.refresh {
		overrides = c.refreshHeaders
	}
	if c.hidesToken(route) {
		general = t.withoutToken()
	}
	for _, h := range c.headers {
		isOverridden := slices.ContainsFunc(overrides, func(o header) bool { return o.name == h.name })
		masksPart := t.isPart() && h.placesToken() && !h.value.has(theToken)
		if !isOverridden && !masksPart && h.name != t.omittedHeader {
			add(h, general)
		}
	}
	for _, h := range overrides {
		add(h, t)
	}
	return isAuthorized
}

func (t Token) addToHeaders(headers http.Header) {
	for _, p := range t.places {
		switch {
		case p == bearer:
			headers.Set(p.name, "Bearer "+userfile.Token(t.current()))
		case p.kind == inHeader:
			headers.Set(p.name, t.current())
		}
	}
}

// cookiesFor returns the cookies of a request.
//
// Logins and logouts come from the user's browser, which obeys Path. So a logout does not get a refresh cookie that it
// would miss in production. Checks and refreshes come from the thief, who sends such a cookie anyway.
func (c *Client) cookiesFor(to *url.URL, route *Route, t Token, addsToken bool) []cookie {
	isThief := route == c.Check || route == c.refresh
	addsOthers := route != c.Check || t.checksWithCookies

	var chosen, offPath []cookie
	for _, held := range t.jar.all() {
		isToken := t.isIn(held)
		isForService := t.sharesCookies || held.service == c.serviceOf(route) || held.coversHost(to.Hostname())
		isWanted := addsOthers && isForService
		if isToken {
			isWanted = addsToken && t.isInCookie(held.name)
		}

		switch {
		case !isWanted:
		case route.isLogout() && c.isThiefsOwn(t, held):
		case held.coversPath(to.Path):
			chosen = append(chosen, held)
		case isThief || isToken:
			offPath = append(offPath, held)
		}
	}

	for _, held := range offPath {
		if _, hasNamesake := findCookie(chosen, held.name); !hasNamesake {
			chosen = append(chosen, held)
		}
	}
	return chosen
}

// isThiefsOwn reports whether the thief has got a cookie in return for a bearer token. That may be a session of its
// own, which the user's logout would not name.
func (c *Client) isThiefsOwn(t Token, held cookie) bool {
	_, isFromLogin := findCookie(t.original, held.name)
	isPlaceholder := slices.Contains(c.needed, place{kind: inCookie, name: held.name})
	return !t.isCookie() && !isFromLogin && !isPlaceholder
}

// addCookies joins the cookies with those of --header, because a request may have only one such header.
func addCookies(headers http.Header, cookies []cookie) {
	pairs := headers["Cookie"]
	for _, c := range cookies {
		pairs = append(pairs, c.name+"="+c.raw)
	}
	if len(pairs) > 0 {
		headers.Set("Cookie", strings.Join(pairs, "; "))
	}
}

// receive sends the request and fills in its outcome.
func (a *Answer) receive(pool *http.Transport, request *http.Request) error {
	response, err := pool.RoundTrip(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	a.request = request

	if a.body, err = io.ReadAll(io.LimitReader(response.Body, maxAnswer+1)); err != nil {
		return err
	}
	a.Status = response.StatusCode
	a.header = response.Header
	return nil
}
