package token

import (
	"net/http"
	"net/url"
	"slices"
	"strings"
)

var (
	errNoBearer      = refuse(ErrNoToken, "request", "a bearer token is required")
	errNoToken       = refuse(ErrNoToken, "request", "a token is required")
	errSeveralTokens = refuse(ErrRequest, "request", "there is more than one token in the request")
	errBareToken     = refuse(ErrNoToken, "request", "the Authorization header has no scheme; send Bearer before the "+
		"token, or add Authorization to checks.token-headers, or in Go to TokenFrom with FromHeader")
	errUnreadScheme = refuse(ErrNoToken, "request", "the scheme of the Authorization header is not accepted; "+
		"add it to checks.token-schemes, or in Go to FromAuthorization")
	errOtherScheme = refuse(ErrRequest, "request", "the header with the token has a scheme that is not accepted; "+
		"add it to checks.token-schemes, or in Go to Schemes")
	errUnparsedQuery = refuse(ErrRequest, "request", "the query parameter with the token cannot be parsed; "+
		"separate the parameters with &, and percent-encode their values")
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
		return "", errNoBearer
	}
	scheme, raw := cutScheme(values[0])
	switch accepted := s.accepts(scheme); {
	case !accepted && strings.HasPrefix(raw, "eyJ"): // the start of a JWT
		return "", errUnreadScheme
	case !accepted && strings.HasPrefix(scheme, "eyJ"):
		return "", errBareToken
	case !accepted:
		return "", errNoBearer
	case raw == "" || hasSeparator(raw):
		return "", refuse(ErrRequest, "request", "the Authorization header does not hold exactly one token")
	}
	return raw, nil
}

// cutScheme splits a header's value after its first word. A tab ends that word too. Some backends split there, so such
// a header must not count as one without a token.
func cutScheme(value string) (scheme, rest string) {
	for i := range len(value) { // For a word as short as a scheme, this loop is faster than strings.IndexAny.
		if value[i] == ' ' || value[i] == '\t' {
			return value[:i], strings.Trim(value[i:], " ")
		}
	}
	return value, ""
}

// FromHeader takes the token from the named header, where it may stand alone or after one of the schemes. An
// Authorization header with another scheme, such as Basic, counts as one without a token.
func (s Schemes) FromHeader(name string) Extractor {
	s, name = owned(s), http.CanonicalHeaderKey(strings.Clone(name))
	return func(r *http.Request) (string, error) {
		values := r.Header[name]
		value, err := only(values)
		if err != nil {
			return "", err
		}
		scheme, raw := cutScheme(value)
		switch hasScheme := scheme != value || s.accepts(scheme); {
		case hasScheme && name == "Authorization":
			return s.TokenOf(values)
		case strings.Contains(value, ","): // Some proxies join repeated headers.
			return "", errSeveralTokens
		case !hasScheme:
			return value, nil
		case !s.accepts(scheme):
			return "", errOtherScheme
		case raw == "" || strings.ContainsAny(raw, " \t"):
			return "", refuse(ErrRequest, "request", "the header does not hold exactly one token")
		}
		return raw, nil
	}
}

// accepts reports whether a header with this scheme carries a token.
func (s Schemes) accepts(scheme string) bool {
	is := func(name string) bool { return strings.EqualFold(scheme, name) }
	isDefault := len(s) == 0 && is("Bearer")
	return isDefault || slices.ContainsFunc(s, is) || is("DPoP")
}

// FromHeader takes the token from the named header, whose entire value is the token. [Schemes.FromHeader] also
// accepts a scheme before the token.
func FromHeader(name string) Extractor {
	name = strings.Clone(name)
	return func(r *http.Request) (string, error) { return only(r.Header.Values(name)) }
}

// FromQuery takes the token from a query parameter. Use it for a browser's WebSocket and EventSource, which cannot
// send headers. URLs end up in logs, so use short-lived tokens.
func FromQuery(name string) Extractor {
	name = strings.Clone(name)
	return func(r *http.Request) (string, error) {
		values := r.URL.Query()[name]
		if countParameter(r.URL.RawQuery, name) > len(values) {
			return "", errUnparsedQuery
		}
		return only(values)
	}
}

// countParameter counts the parameter name in query as a lenient backend would. Unlike net/url, it drops no pair for a
// semicolon, a bad escape or the length of the query.
func countParameter(query, name string) (count int) {
	for pair := range strings.FieldsFuncSeq(query, func(c rune) bool { return c == '&' || c == ';' }) {
		key, _, _ := strings.Cut(pair, "=")
		if key, err := url.QueryUnescape(key); err == nil && key == name {
			count++
		}
	}
	return count
}

// only returns the single value in values. It rejects several values, because a backend might use a different one.
func only(values []string) (string, error) {
	switch {
	case len(values) > 1:
		return "", errSeveralTokens
	case len(values) == 0 || values[0] == "":
		return "", errNoToken
	}
	return values[0], nil
}

// hasSeparator reports whether raw has a space, a comma or a tab. strings.ContainsAny takes several times as long on a
// whole token.
func hasSeparator(raw string) bool {
	return strings.Contains(raw, " ") || strings.Contains(raw, ",") || strings.Contains(raw, "\t")
}
