package token

// This file applies the rule of package internal/network/crosssite to checks.

import (
	"fmt"
	"net/http"
	"slices"

	"rescind/internal/base/problem"
	"rescind/internal/network/crosssite"
)

// errCrossSiteCookie matches ErrNoToken, so an optional route passes the request as anonymous. Its status is 403,
// because a front end that lacks only an entry in the settings would answer 401 by dropping a good login.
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

// ReadUsable is like Read, but only the headers in usable may identify the caller. nil means all headers. If the
// request has a token only in its other headers, the error matches ErrNoToken, and its [Status] is 403.
//
// The other headers still reach the application, so their tokens are among the Others, even with that error.
func (p Places) ReadUsable(r *http.Request, usable http.Header) (Presented, error) {
	found, err := p.Read(r)
	if err != nil || usable == nil {
		return found, err
	}

	limited := *r
	limited.Header = usable
	own, err := p.Read(&limited)
	if err != nil {
		err = errCrossSiteCookie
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
