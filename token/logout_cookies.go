package token

// This file makes a browser delete the cookies that held the tokens of a logout.

import (
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"rescind/internal/network/crosssite"
)

// maxDeletionBytes limits the total size of the Set-Cookie headers that ClearCookies adds. By default, nginx fails on a
// response with more than 4 KiB of headers. The basic deletion of each cookie, for the host and the path "/", is sent
// even beyond the limit.
const maxDeletionBytes = 3 << 10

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

// clearCookies adds the headers that delete the cookies named in read, as ClearCookies describes. It clears the paths
// that lead to the request's path too, if read repeats a name or everyPath is set.
func clearCookies(h http.Header, r *http.Request, read []string, everyPath bool) {
	if len(read) == 0 {
		return
	}
	names := slices.Compact(slices.Sorted(slices.Values(read)))
	paths := []string{"/"}
	if everyPath || len(names) < len(read) {
		paths = cookiePaths(r.URL.EscapedPath())
	}
	domains := cookieDomains(crosssite.Host(r))

	size := 0
	for _, path := range paths {
		for _, domain := range domains {
			for _, partitioned := range []bool{false, true} {
				isBasic := path == "/" && domain == "" && !partitioned
				for _, name := range names {
					// #nosec G124 -- deletionHeader sets the attributes
					cookie := http.Cookie{Name: name, Domain: domain, Path: path, Partitioned: partitioned}
					header := deletionHeader(r, cookie)
					size += len("Set-Cookie: \r\n") + len(header)
					if size > maxDeletionBytes && !isBasic {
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

// deletionHeader returns the Set-Cookie value that deletes the cookie c, or "" if no such cookie can exist.
func deletionHeader(r *http.Request, c http.Cookie) string { // #nosec G124 -- the cookie has no value
	c.MaxAge = -1
	c.Expires = time.Unix(0, 0)
	c.HttpOnly = true

	// Over plain HTTP, a browser would ignore the header if it had Secure.
	site := r.Header.Get("Sec-Fetch-Site")
	isFromOwnHTTPSPage := site == "same-origin" && strings.HasPrefix(r.Header.Get("Origin"), "https:")
	isOverTLS := r.TLS != nil || r.Header.Get("X-Forwarded-Proto") == "https" || isFromOwnHTTPSPage
	hasPrefix := func(prefix string) bool { return strings.HasPrefix(strings.ToLower(c.Name), prefix) }
	c.Secure = isOverTLS || hasPrefix("__host-") || hasPrefix("__secure-") || hasPrefix("__http-")

	if c.Partitioned || site == "cross-site" { // Only SameSite=None works on another site.
		c.SameSite = http.SameSiteNoneMode
		c.Secure = true
	}

	isHostWide := c.Domain == "" && c.Path == "/" // The prefix __Host- allows no other scope.
	if c.Valid() != nil || (hasPrefix("__host-") && !isHostWide) {
		return ""
	}
	return c.String()
}

// maxCookieScopes bounds the domains, and the paths, at which a cookie is cleared.
const maxCookieScopes = 6

// cookieDomains returns the values of Domain with which host can have received a cookie, the most likely first.
func cookieDomains(host string) []string {
	domains := []string{""}
	if net.ParseIP(host) != nil {
		return domains
	}
	labels := strings.Split(host, ".")
	for i := len(labels) - 2; i >= 0 && len(domains) < maxCookieScopes; i-- {
		domains = append(domains, strings.Join(labels[i:], "."))
	}
	return domains
}

// cookiePaths returns the values of Path with which a browser sends a cookie to path, the shortest first.
func cookiePaths(path string) []string {
	paths := []string{"/"}
	for i := 1; i < len(path) && len(paths) < maxCookieScopes-1; i++ {
		if path[i] == '/' {
			paths = append(paths, path[:i], path[:i+1])
		}
	}
	if path != "" && !slices.Contains(paths, path) {
		paths = append(paths, path)
	}
	return paths
}
