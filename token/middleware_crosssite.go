package token

// This file keeps the cookies of a cross-site request from authenticating it. Package internal/network/crosssite
// decides which requests are cross-site.

import (
	"fmt"
	"net/http"
	"slices"

	"rescind/internal/base/problem"
	"rescind/internal/network/crosssite"
)

// errCrossSiteCookie refuses a cross-site request whose only tokens are in cookies, or in headers that a proxy may have
// derived from cookies. It matches ErrNoToken, so an optional route passes the request as anonymous. Its status is 403,
// because the sender may be the application's own front end, whose origin is missing from the settings. After a 401,
// that front end would discard a valid login.
var errCrossSiteCookie = fmt.Errorf("%w: %w", ErrNoToken, &problem.Error{
	Kind: problem.CrossSite,
	Detail: "the cookies are ignored, because the request comes from another site; if that is your front end, add " +
		"its origin to checks.trusted-origins (guard.Config.TrustedOrigins or token.TrustedOrigins in Go)",
})

// TrustedOrigins lists the origins of front ends on other sites or hosts whose requests a cookie may authenticate, such
// as https://app.example or https://*.example.com; see [Middleware]. The default is guard.Config.TrustedOrigins if the
// verifier is a guard's. TrustedOrigins panics if an entry has another form.
func TrustedOrigins(origins ...string) Option {
	if err := crosssite.CheckEntries("TrustedOrigins", origins); err != nil {
		panic("token: " + err.Error())
	}
	origins = owned(origins)
	return func(m *middleware) { m.origins = origins }
}

// ReadUsable is like Read, but for a request that may be cross-site. Only the headers in usable may identify the
// caller, and nil means all headers. If the request has a token only in its other headers, the error matches
// ErrNoToken, and its [Status] is 403.
//
// The other headers still reach the application, so the result lists their tokens in Others, even with that error.
func (p Places) ReadUsable(r *http.Request, usable http.Header) (Presented, error) {
	found, err := p.Read(r)
	if err != nil || usable == nil {
		return found, err
	}

	limited := *r
	limited.Header = usable
	own, err := p.Read(&limited)
	if err != nil {
		err = crosssite.Explain(r, errCrossSiteCookie)
	}
	own.Others = slices.DeleteFunc(found.All(), func(raw string) bool { return raw == own.Token })
	return own, err
}

// usableHeaders returns the only headers of r that may identify the caller, or nil if all may.
func (m *middleware) usableHeaders(w http.ResponseWriter, r *http.Request) http.Header {
	if len(m.places) == 0 { // A browser never adds a bearer token by itself.
		return nil
	}
	return crosssite.PolicyOf(r, w.Header(), m.origins).Usable(r, r.Method)
}
