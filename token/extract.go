package token

import (
	"errors"
	"net/http"
	"slices"
	"strings"
)

// Extractor finds the token in a request. It returns ErrNoToken if there is none, and any other error if the
// request is malformed. [Bearer] is an Extractor.
type Extractor func(*http.Request) (string, error)

// FromAuthorization takes the token from an Authorization header that has one of these [Schemes]. Pass it to
// TokenFrom if clients send another scheme than Bearer, as in "Authorization: JWT eyJ...".
func FromAuthorization(schemes ...string) Extractor {
	accepted := Schemes(owned(schemes))
	return func(r *http.Request) (string, error) { return accepted.TokenOf(r.Header.Values("Authorization")) }
}

// Schemes lists the schemes of the Authorization header that carry a token, in any letter case. Empty means Bearer.
// DPoP (RFC 9449) is always accepted. List every scheme that the application accepts: a request with another scheme
// counts as one without a token, and so passes an optional route unchecked.
type Schemes []string

// TokenOf returns the token in the values of an Authorization header. Its errors are those of [Bearer].
func (s Schemes) TokenOf(values []string) (string, error) {
	if len(values) > 1 {
		return "", refuse(ErrRequest, "request", "there is more than one Authorization header")
	}
	if len(values) == 0 {
		return "", refuse(ErrNoToken, "request", "a bearer token is required")
	}
	// A tab ends the scheme too. Some backends split there, so such a header must not count as one without a token.
	scheme, raw := values[0], ""
	if i := strings.IndexAny(scheme, " \t"); i >= 0 {
		scheme, raw = scheme[:i], strings.Trim(scheme[i:], " ")
	}
	switch accepted := s.accepts(scheme); {
	case !accepted && strings.HasPrefix(raw, "eyJ"): // the start of a JWT
		return "", refuse(ErrNoToken, "request", "the scheme of the Authorization header is not accepted; "+
			"add it to checks.token-schemes, or in Go to FromAuthorization")
	case !accepted:
		return "", refuse(ErrNoToken, "request", "a bearer token is required")
	case raw == "" || strings.ContainsAny(raw, " ,\t"):
		return "", refuse(ErrRequest, "request", "the Authorization header does not hold exactly one token")
	}
	return raw, nil
}

func (s Schemes) accepts(scheme string) bool {
	is := func(name string) bool { return strings.EqualFold(scheme, name) }
	return len(s) == 0 && is("Bearer") || slices.ContainsFunc(s, is) || is("DPoP")
}

// FromHeader takes the token from the named header, whose entire value is the token.
func FromHeader(name string) Extractor {
	name = strings.Clone(name)
	return func(r *http.Request) (string, error) { return only(r.Header.Values(name)) }
}

// FromCookie takes the token from a cookie. A browser sends cookies with
// requests that other sites make: set SameSite, or check Origin
// ([http.CrossOriginProtection]).
func FromCookie(name string) Extractor {
	name = strings.Clone(name)
	return func(r *http.Request) (string, error) {
		var values []string
		for _, c := range r.CookiesNamed(name) {
			values = append(values, c.Value)
		}
		return only(values)
	}
}

// FromQuery takes the token from a query parameter. Use it for a browser's WebSocket and EventSource, which cannot
// send headers. URLs end up in logs, so use short-lived tokens.
func FromQuery(name string) Extractor {
	name = strings.Clone(name)
	return func(r *http.Request) (string, error) { return only(r.URL.Query()[name]) }
}

// only returns the single value in values. It rejects several values, because a backend might use a different one.
func only(values []string) (string, error) {
	switch {
	case len(values) > 1:
		return "", refuse(ErrRequest, "request", "there is more than one token in the request")
	case len(values) == 0 || values[0] == "":
		return "", refuse(ErrNoToken, "request", "a token is required")
	}
	return values[0], nil
}

// FirstOf returns an Extractor that tries the extractors in order, until one finds a token or rejects the request as
// malformed. Use it to give a logout route the same places as [TokenFrom].
func FirstOf(extractors ...Extractor) Extractor {
	extractors = slices.Clone(extractors)
	return func(r *http.Request) (raw string, err error) {
		for _, extract := range extractors {
			if raw, err = extract(r); !errors.Is(err, ErrNoToken) {
				break
			}
		}
		return raw, err
	}
}
