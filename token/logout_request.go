package token

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"rescind/internal/base/problem"
	"rescind/internal/base/secret"
	"rescind/internal/network/crosssite"
)

// errCrossSite matches ErrNoToken, but its status is 403, because the user is still logged in.
var errCrossSite = fmt.Errorf("%w: %w", ErrNoToken, &problem.Error{
	Kind: problem.CrossSite,
	Detail: "the cookies were not logged out, because the request comes from another site; send the token in the " +
		"Authorization header, or add the site to checks.trusted-origins (guard.Config.TrustedOrigins in Go)",
})

// misplaced lists the errors of a request that seems to carry a token, although none was read.
var misplaced = []error{errUnreadHeader, errUnreadCookie, errUnreadQuery, errBareToken, errUnreadScheme}

// LogoutRequest holds what [Places.ReadLogoutFrom] has found in a request.
type LogoutRequest struct {
	secret.Redacted[*LogoutRequest]

	// Tokens are all tokens of the request. End each one that is valid. Remove those of LogoutPlan.Spared before you
	// call ClearCookies, so that their cookies stay.
	Tokens []string

	found   secret.Pointer[[]string] // Tokens as they were read
	request secret.Pointer[http.Request]
	cookies []string // the names of the cookies that were read, once for each value
	skipped bool     // the request is cross-site, and has a token that is not in Tokens
}

// MarshalJSON returns an error, because JSON reaches logs. To end the tokens later, queue the field Tokens.
func (LogoutRequest) MarshalJSON() ([]byte, error) {
	return nil, secret.NoJSON[*LogoutRequest]("to end the tokens later, queue the field Tokens")
}

// ReadLogoutFrom is like Read, but for a logout route. It also accepts a cookie that is repeated with different tokens.
// w is the response, of which only the CORS headers are read. The result may have Tokens despite an error.
//
// Another site must not be able to log a user out, so the cookies of a cross-site request are ignored. A proxy may
// derive other headers from cookies, so the method then reads only the Authorization header. It reads the other headers
// too if the CORS headers of w allow the request's origin, or if a script has sent the request without any cookie. It
// reads all places if trusted covers the request's Origin.
func (p Places) ReadLogoutFrom(w http.ResponseWriter, r *http.Request, trusted []string) (LogoutRequest, error) {
	l := LogoutRequest{request: secret.Hide(r)}
	r = r.WithContext(context.WithValue(r.Context(), cookiesKey{}, &l.cookies))
	policy := crosssite.PolicyOf(r, w.Header(), trusted)
	foreign := policy.IsForeign(r) && !isProxiedDelete(r)
	if foreign {
		r.Header = policy.OwnHeaders(r)
	}
	found, _, err := p.read(r)
	l.Tokens = found.All()
	l.found = secret.Hide(new(found.All()))
	switch {
	case foreign && errors.Is(err, ErrNoToken):
		err = crosssite.Explain(l.request.Get(), errCrossSite)
	case foreign:
		all, _, unclear := p.read(l.request.Get())
		l.skipped = unclear != nil || len(all.All()) > len(l.Tokens)
	case slices.Contains(misplaced, err):
		err = notLoggedOut(err)
	}
	return l, err
}

// Refusal returns the answer to a logout of l.Tokens that has failed with err. It replaces a 401, which says that the
// user is logged out, if the request has a further token that another site may not end, or if l.Tokens are not
// genuine and a place that is not read has another JWT.
func (l LogoutRequest) Refusal(err error) error {
	switch {
	case Status(err) != http.StatusUnauthorized || l.request.Get() == nil:
	case l.skipped:
		return crosssite.Explain(l.request.Get(), errCrossSite)
	case !errors.Is(err, ErrRevoked) && !errors.Is(err, ErrPredated) && !errors.Is(err, ErrExpired):
		if unread := unreadToken(l.withoutTokens()); unread != nil {
			return notLoggedOut(unread)
		}
	}
	return err
}

// withoutTokens returns a copy of the request that lacks l.Tokens, and the cookies from which they were joined.
func (l LogoutRequest) withoutTokens() *http.Request {
	var pairs []string
	for _, raw := range l.Tokens {
		pairs = append(pairs, raw, "")
	}
	for _, c := range l.request.Get().Cookies() {
		if slices.Contains(l.cookies, c.Name) {
			pairs = append(pairs, c.Name+"="+c.Value, "")
		}
	}
	remover, r := strings.NewReplacer(pairs...), l.request.Get().Clone(l.request.Get().Context())
	r.URL.RawQuery = remover.Replace(r.URL.RawQuery)
	for _, values := range r.Header {
		for i, value := range values {
			values[i] = remover.Replace(value)
		}
	}
	return r
}

// isProxiedDelete reports whether only its Origin makes r look foreign, and a proxy may have replaced its host. A
// browser sends DELETE to another origin only if a preflight allows it.
func isProxiedDelete(r *http.Request) bool {
	return r.Method == http.MethodDelete && r.Header["X-Forwarded-For"] != nil && len(r.Header["Sec-Fetch-Site"]) == 0
}

// cookiesKey is the context key under which FromCookie reports the cookies that it reads. An Extractor is a plain
// function, and may wrap another, so ReadLogoutFrom cannot ask it for the names.
type cookiesKey struct{}

func noteCookie(r *http.Request, name string) {
	if names, ok := r.Context().Value(cookiesKey{}).(*[]string); ok {
		*names = append(*names, name)
	}
}

// clearingBytes is the size of the Set-Cookie headers beyond which ClearCookies adds no further scope. By default,
// nginx fails on a response with more than 4 KiB of headers.
const clearingBytes = 3 << 10

// ClearCookies adds the headers that make a browser delete each cookie that was read. Call it only once the logout is
// confirmed, because a retry needs the cookies.
//
// A browser deletes a cookie only if the path and the domain match, and a request shows neither. ClearCookies therefore
// clears each cookie at the path "/", for the host and for each domain above it. A repeated name is also cleared at the
// paths that lead to the request's. Each deletion is repeated for a partitioned cookie.
func (l LogoutRequest) ClearCookies(w http.ResponseWriter) {
	clearCookies(w.Header(), l.request.Get(), slices.DeleteFunc(slices.Clone(l.cookies), l.isSpared), false)
}

// isSpared reports whether the named cookie holds only tokens that have been removed from l.Tokens, or chunks of them.
func (l LogoutRequest) isSpared(name string) bool {
	cookies := l.request.Get().CookiesNamed(name)
	for _, cookie := range cookies {
		isSparedToken := func(raw string) bool {
			return strings.Contains(raw, cookie.Value) && !slices.Contains(l.Tokens, raw)
		}
		if !slices.ContainsFunc(*l.found.Get(), isSparedToken) {
			return false
		}
	}
	return len(cookies) > 0
}

// clearCookies is ClearCookies for the names in read. everyPath treats every name as a repeated one.
func clearCookies(h http.Header, r *http.Request, read []string, everyPath bool) {
	if len(read) == 0 {
		return
	}
	names := slices.Compact(slices.Sorted(slices.Values(read)))
	paths := []string{"/"}
	if everyPath || len(names) < len(read) {
		paths = cookiePaths(r.URL.EscapedPath())
	}
	domains, size := cookieDomains(crosssite.Host(r)), 0
	for _, path := range paths {
		for _, domain := range domains {
			for _, partitioned := range []bool{false, true} {
				for _, name := range names {
					// #nosec G124 -- clearing sets the attributes
					header := clearing(r, http.Cookie{Name: name, Domain: domain, Path: path, Partitioned: partitioned})
					size += len("Set-Cookie: \r\n") + len(header)
					if size > clearingBytes && (path != "/" || domain != "" || partitioned) {
						return
					}
					if header != "" {
						h.Add("Set-Cookie", header)
					}
				}
			}
		}
	}
}

// clearing returns the Set-Cookie value that deletes the cookie c, or "" if no such cookie can exist.
func clearing(r *http.Request, c http.Cookie) string { // #nosec G124 -- the cookie has no value
	hasPrefix := func(prefix string) bool { return strings.HasPrefix(strings.ToLower(c.Name), prefix) }
	overTLS := r.TLS != nil || r.Header.Get("X-Forwarded-Proto") == "https" ||
		strings.HasPrefix(r.Header.Get("Origin"), "https:") && r.Header.Get("Sec-Fetch-Site") == "same-origin"
	c.MaxAge, c.Expires, c.HttpOnly = -1, time.Unix(0, 0), true
	// Over plain HTTP, a browser would ignore the header if it had Secure.
	c.Secure = overTLS || hasPrefix("__host-") || hasPrefix("__secure-") || hasPrefix("__http-")
	if c.Partitioned || r.Header.Get("Sec-Fetch-Site") == "cross-site" { // Only SameSite=None works on another site.
		c.SameSite, c.Secure = http.SameSiteNoneMode, true
	}
	if c.Valid() != nil || hasPrefix("__host-") && (c.Domain != "" || c.Path != "/") {
		return ""
	}
	return c.String()
}

// maxScopes bounds the domains, and the paths, at which a cookie is cleared.
const maxScopes = 6

// cookieDomains returns the values of Domain with which host can have received a cookie, the most likely first.
func cookieDomains(host string) []string {
	domains := []string{""}
	if net.ParseIP(host) != nil {
		return domains
	}
	labels := strings.Split(host, ".")
	for i := len(labels) - 2; i >= 0 && len(domains) < maxScopes; i-- {
		domains = append(domains, strings.Join(labels[i:], "."))
	}
	return domains
}

// cookiePaths returns the values of Path with which a browser sends a cookie to path, the shortest first.
func cookiePaths(path string) []string {
	paths := []string{"/"}
	for i := 1; i < len(path) && len(paths) < maxScopes-1; i++ {
		if path[i] == '/' {
			paths = append(paths, path[:i], path[:i+1])
		}
	}
	if path != "" && !slices.Contains(paths, path) {
		paths = append(paths, path)
	}
	return paths
}
