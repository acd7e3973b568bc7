package token

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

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

// misplacedTokenErrors are the errors for a request that seems to carry a token in a place that is not read.
var misplacedTokenErrors = []error{errUnreadHeader, errUnreadCookie, errUnreadQuery, errBareToken, errUnreadScheme}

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

	// From here on, r is a copy. l.request keeps all headers.
	r = r.WithContext(context.WithValue(r.Context(), cookiesKey{}, &l.cookies))
	policy := crosssite.PolicyOf(r, w.Header(), trusted)
	isCrossSite := policy.IsForeign(r) && !isProxiedDelete(r)
	if isCrossSite {
		r.Header = policy.OwnHeaders(r)
	}

	found, _, err := p.read(r)
	l.Tokens = found.All()
	l.found = secret.Hide(new(found.All()))

	switch {
	case isCrossSite && errors.Is(err, ErrNoToken):
		err = crosssite.Explain(l.request.Get(), errCrossSite)
	case isCrossSite: // The ignored headers may hold further tokens.
		all, _, readErr := p.read(l.request.Get())
		l.skipped = readErr != nil || len(all.All()) > len(l.Tokens)
	case slices.Contains(misplacedTokenErrors, err):
		err = notLoggedOut(err)
	}
	return l, err
}

// Refusal returns the error with which to answer a logout of l.Tokens that has failed with err. That is usually err
// itself. But a 401 tells the client that the user is logged out, so Refusal replaces it if a valid token may remain:
//
//   - The request is cross-site, and has a further token that was ignored. The status is then 403.
//   - l.Tokens are not genuine, and the request has another JWT in a place that is not read. The status is then 400.
func (l LogoutRequest) Refusal(err error) error {
	if Status(err) != http.StatusUnauthorized || l.request.Get() == nil {
		return err
	}
	if l.skipped {
		return crosssite.Explain(l.request.Get(), errCrossSite)
	}

	isGenuine := errors.Is(err, ErrRevoked) || errors.Is(err, ErrPredated) || errors.Is(err, ErrExpired)
	if isGenuine {
		return err
	}
	if unread := unreadToken(l.withoutTokens()); unread != nil {
		return notLoggedOut(unread)
	}
	return err
}

// withoutTokens returns a copy of the request from which l.Tokens have been removed. It also removes the cookies that
// were read, because a token may be split across several cookies.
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
	remover := strings.NewReplacer(pairs...)

	r := l.request.Get().Clone(l.request.Get().Context())
	r.URL.RawQuery = remover.Replace(r.URL.RawQuery)
	for _, values := range r.Header {
		for i, value := range values {
			values[i] = remover.Replace(value)
		}
	}
	return r
}

// isProxiedDelete reports whether r is a DELETE that has come through a proxy and has no Sec-Fetch-Site. The proxy may
// have replaced the host, so a different Origin does not prove that r is cross-site. Accepting r is safe, because a
// browser sends DELETE to another origin only if a CORS preflight allows it.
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
