package apiclient

// This file keeps a session's cookies. Package cookiejar obeys Secure, Domain and Max-Age, and drops values with
// quotes or backslashes. A thief does none of that, so with that jar a window could seem to end early.

import (
	"cmp"
	"net/http"
	"slices"
	"strings"
	"sync"
)

// maxCookies limits the cookies of one session. Browsers have about the same limit for a domain.
const maxCookies = 180

// cookie is what one Set-Cookie header says.
type cookie struct {
	name string
	raw  string // This is the value as it came, with any quotes and escapes.

	service      string // This service has set the cookie. It is empty for the API.
	domain, path string
	isHTTPOnly   bool
	isDeleted    bool
}

func (c cookie) value() string { return strings.Trim(c.raw, `"`) }

func (c cookie) isLive() bool { return !c.isDeleted }

func (c cookie) replaces(old cookie) bool {
	hasSamePath := c.path == old.path || c.path == "" || old.path == ""
	return c.name == old.name && hasSamePath
}

// coversPath applies the attribute Path (RFC 6265, section 5.1.4). A cookie without it covers all paths.
func (c cookie) coversPath(path string) bool {
	return strings.HasPrefix(path+"/", strings.TrimSuffix(c.path, "/")+"/")
}

// coversHost reports whether the attribute Domain shares the cookie with a host.
func (c cookie) coversHost(host string) bool {
	return c.domain != "" && strings.HasSuffix("."+strings.ToLower(host), "."+c.domain)
}

// cookies returns the cookies that the answer sets or deletes, in its order.
func (a Answer) cookies() (all []cookie) {
	for _, line := range a.header["Set-Cookie"] {
		pair, rest, _ := strings.Cut(line, ";")
		name, raw, hasValue := strings.Cut(pair, "=")
		attributes, err := http.ParseSetCookie("name=value;" + rest)
		if err != nil || !hasValue {
			continue
		}

		c := cookie{
			name:       strings.TrimSpace(name),
			raw:        strings.TrimSpace(raw),
			service:    a.service,
			domain:     strings.ToLower(strings.TrimPrefix(attributes.Domain, ".")),
			path:       attributes.Path,
			isHTTPOnly: attributes.HttpOnly,
		}
		hasExpired := attributes.MaxAge == 0 && !attributes.Expires.IsZero() && attributes.Expires.Before(a.Received)
		c.isDeleted = c.value() == "" || attributes.MaxAge < 0 || hasExpired
		all = append(all, c)
	}
	return all
}

// applyCookies returns a copy of the cookies with the changes.
func applyCookies(cookies, changes []cookie) []cookie {
	cookies = slices.Clone(cookies)
	for _, c := range changes {
		cookies = slices.DeleteFunc(cookies, c.replaces)
		if c.isLive() && len(cookies) < maxCookies {
			cookies = append(cookies, c)
		}
	}

	// Browsers send the longest path first. The order by name makes equal sets equal slices.
	slices.SortFunc(cookies, func(a, b cookie) int {
		return cmp.Or(cmp.Compare(len(b.path), len(a.path)), cmp.Compare(a.name, b.name))
	})
	return cookies
}

func findCookie(cookies []cookie, name string) (cookie, bool) {
	for _, c := range cookies {
		if c.name == name {
			return c, true
		}
	}
	return cookie{}, false
}

// jar holds the cookies of a session. It is safe for concurrent use. A nil jar is empty, and keeps nothing.
type jar struct {
	mu      sync.Mutex // mu guards cookies.
	cookies []cookie   // The slice is replaced, and never changed.
}

// all returns the cookies. The caller must not change them.
func (j *jar) all() []cookie {
	if j == nil {
		return nil
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.cookies
}

// with returns a new jar that has the changes.
func (j *jar) with(changes ...cookie) *jar { return &jar{cookies: applyCookies(j.all(), changes)} }

// keep stores the cookies of an accepting check. A thief deletes a cookie only in exchange for another, as when a
// session needs fewer chunks than before.
func (j *jar) keep(changes []cookie) {
	if j == nil || !slices.ContainsFunc(changes, cookie.isLive) {
		return
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	j.cookies = applyCookies(j.cookies, changes)
}
