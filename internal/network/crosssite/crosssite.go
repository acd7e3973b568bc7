// Package crosssite decides whether a page of another site has caused a request, and which of the request's headers
// that page has set itself. A browser adds the user's cookies for any page, so they prove nothing about such a request.
// Logouts, the middleware, the gRPC interceptors and the checks for proxies all apply this one rule.
//
// The browser's verdict in Sec-Fetch-Site counts first. Browsers omit that header over plain HTTP, and Chromium omits
// it for every WebSocket. Such a request is foreign if its Origin names another host. A request with neither header is
// no page's POST or WebSocket, and is not foreign.
package crosssite

import (
	"cmp"
	"net/http"
	"net/url"
	"slices"
	"strings"
)

// Policy says which other origins count as the application's own, for one request.
type Policy struct {
	// Trusted lists origins whose pages may use the cookies. Each entry passes CheckEntry.
	Trusted []string

	// IsShared says that CORS admits the request's origin. That origin may send its own headers. It also counts as the
	// same site unless the browser says otherwise.
	IsShared bool
}

// PolicyOf returns the policy for r, whose response has the given CORS headers so far.
func PolicyOf(r *http.Request, response http.Header, trusted []string) Policy {
	origin := originOf(r)
	return Policy{Trusted: trusted, IsShared: origin != "" && response.Get("Access-Control-Allow-Origin") == origin}
}

// IsForeign reports whether a page of another site, which is not trusted, has caused r.
func (p Policy) IsForeign(r *http.Request) bool {
	return p.isCrossSite(r) && !trusts(p.Trusted, originOf(r))
}

func (p Policy) isCrossSite(r *http.Request) bool {
	if sites := r.Header["Sec-Fetch-Site"]; len(sites) > 0 {
		return slices.Contains(sites, "cross-site")
	}
	origin := originOf(r)
	if origin == "" || p.IsShared {
		return false
	}
	page, err := url.Parse(origin)
	return err != nil || !strings.EqualFold(page.Hostname(), Host(r))
}

// Usable returns the only headers of r that may authenticate it, or nil if all may. It restricts a foreign request that
// has an unsafe method or opens a WebSocket. method is that of the browser's request.
func (p Policy) Usable(r *http.Request, method string) http.Header {
	if isWebSocket(r.Header) {
		p.IsShared = false // CORS does not govern WebSockets.
	} else if isSafe(method) {
		return nil
	}

	if !p.IsForeign(r) {
		return nil
	}
	return p.OwnHeaders(r)
}

// OwnHeaders returns those headers of a foreign request that its page has set itself. A proxy may derive other headers
// from cookies, so they count only if CORS admits the page, or if a script has sent the request without any cookie.
func (p Policy) OwnHeaders(r *http.Request) http.Header {
	if p.IsShared || isFromScriptWithoutCookies(r) {
		return WithoutCookies(r.Header)
	}
	return http.Header{
		"Authorization":          r.Header["Authorization"],
		"Sec-Websocket-Protocol": r.Header["Sec-Websocket-Protocol"], // the only header that a WebSocket's page can set
	}
}

// WithoutCookies returns a copy of h that lacks the cookies.
func WithoutCookies(h http.Header) http.Header {
	h = h.Clone()
	h.Del("Cookie")
	return h
}

// Host returns the host that the client has addressed, without the port.
func Host(r *http.Request) string {
	host, _, _ := strings.Cut(cmp.Or(r.Header.Get("X-Forwarded-Host"), r.Host), ",")
	return withoutPort(host)
}

// originOf is Header.Get without the cost of canonicalizing the name.
func originOf(r *http.Request) string {
	if origins := r.Header["Origin"]; len(origins) > 0 {
		return origins[0]
	}
	return ""
}

func isSafe(method string) bool {
	return method == "" || method == http.MethodGet || method == http.MethodHead || method == http.MethodOptions
}

// isWebSocket reports whether h opens a WebSocket. HTTP/2 has no Upgrade, and a proxy drops it from a check.
func isWebSocket(h http.Header) bool {
	return len(h["Upgrade"]) > 0 || len(h["Sec-Websocket-Version"]) > 0
}

// isFromScriptWithoutCookies reports whether r has no cookie, and may come from a script. A form or a link cannot set a
// header, so a token in such a request's headers must come from a proxy. In a script's request, only the Cookie header
// shows that a proxy may have added the token. So a proxy that copies a cookie into a header must forward the Cookie
// header too.
func isFromScriptWithoutCookies(r *http.Request) bool {
	mode := r.Header.Get("Sec-Fetch-Mode")
	maySetHeaders := mode == "cors"
	if mode == "" { // Over plain HTTP, browsers omit that header, and mark a form or a link with another.
		maySetHeaders = r.Header.Get("Upgrade-Insecure-Requests") == ""
	}
	return maySetHeaders && len(r.Header["Cookie"]) == 0
}
