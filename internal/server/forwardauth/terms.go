package forwardauth

import (
	"net/http"
	"net/url"
	"slices"
	"strings"

	"rescind"
	"rescind/internal/server/wire"
	"rescind/token"
)

// Terms are a route's requirements on requests.
type Terms struct {
	token.Requirement

	// Optional lets a request without a token pass, with no identity. If a request has a token, the token must be
	// valid.
	Optional bool

	// Refresh means that the route is the application's refresh route. It accepts what token.RefreshVerifier accepts.
	Refresh bool
}

// A route states its requirements under these names, as parameters of /v1/check or as context extensions of Envoy. A
// requirement may be repeated, and all occurrences must be met. A client that manages to inject one can therefore only
// make the check stricter.
const (
	requireIssuer   = "require_iss"
	requireAudience = "require_aud"
	requireScope    = "require_scope" // may hold several scopes, separated by spaces
	requireClaim    = "require_claim" // path:value

	// requireType and optional can admit a request that would otherwise fail, so they apply only if the proxy set them.
	requireType = "require_type"
	optional    = "optional"

	known = "the supported ones are require_iss, require_aud, require_scope, require_claim, require_type and optional"
)

var termNames = []string{requireIssuer, requireAudience, requireScope, requireClaim, requireType, optional}

// originalURI is the last parameter that the proxy controls. What follows comes from the client, because Envoy appends
// the original URI to its path prefix.
const originalURI = "uri="

// TermsOf parses the requirements in the URL of r. At [Path] itself it refuses unknown parameters, because a
// misspelt one would silently require nothing. Below Path it allows them, because the path and query are then those
// of the original request. Errors are of type *rescind.InvalidError.
func TermsOf(r *http.Request) (Terms, error) {
	raw, exact := r.URL.RawQuery, r.URL.Path == Path
	if raw == "" {
		return Terms{}, nil
	}
	// Caddy passes on the client's query where its own configuration names none.
	proxys := exact && originalURL(r.Header).RawQuery != raw
	if at := strings.Index("&"+raw, "&"+originalURI); at >= 0 {
		raw = raw[:max(at-1, 0)]
	}
	query, err := url.ParseQuery(raw)
	if err != nil && exact {
		return Terms{}, invalid("query", "can't be parsed")
	}
	if exact {
		for name := range query {
			if !slices.Contains(termNames, name) {
				return Terms{}, invalid(wire.PlainName(name), "is not a known parameter; "+known)
			}
		}
	}
	if !exact {
		delete(query, requireType)
	} else if !proxys && query.Has(requireType) {
		return Terms{}, invalid(requireType, "must come from the proxy's configuration, not from the original request")
	}
	terms, err := newTerms(query)
	terms.Optional = terms.Optional && proxys
	return terms, err
}

// TermsIn parses the requirements in the context extensions of an Envoy route. Each value is a list separated by
// spaces. TermsIn refuses a key that looks like a misspelt requirement, because it would silently require nothing.
// It ignores other keys.
func TermsIn(extensions map[string]string) (Terms, error) {
	query := url.Values{}
	for name, value := range extensions {
		switch name {
		case requireIssuer, requireAudience, requireScope, requireClaim:
			query[name] = strings.Fields(value)
		case requireType, optional:
			query[name] = []string{value}
		default:
			if strings.HasPrefix(name, "require") {
				return Terms{}, invalid("context_extensions", "has an unknown requirement; "+known)
			}
		}
	}
	return newTerms(query)
}

func newTerms(query url.Values) (t Terms, err error) {
	blank := func(s string) bool { return strings.TrimSpace(s) == "" }
	for _, name := range []string{requireIssuer, requireAudience, requireScope} {
		if slices.ContainsFunc(query[name], blank) {
			return t, invalid("query",
				"has an empty require_iss, require_aud or require_scope; omit the parameter to require nothing")
		}
	}
	for _, s := range query[requireClaim] {
		at := strings.LastIndexByte(s, ':') // a path may be a URL
		if at <= 0 {
			return t, invalid(requireClaim,
				"must have the form path:value, with the claim's path and the value that it must equal or contain")
		}
		t.Claim = append(t.Claim, token.ClaimValue{Path: s[:at], Value: s[at+1:]})
	}
	for _, s := range query[optional] {
		if s != "true" && s != "false" {
			return t, invalid(optional, "must be true or false")
		}
	}
	if types := query[requireType]; len(types) > 0 {
		if t.Refresh = types[0] == "refresh"; len(types) > 1 || !t.Refresh && types[0] != "access" {
			return t, invalid(requireType, "must be given once, as refresh or access")
		}
	}
	t.Issuer, t.Audience = query[requireIssuer], query[requireAudience]
	t.Scope = strings.Fields(strings.Join(query[requireScope], " "))
	t.Optional = len(query[optional]) > 0 && !slices.Contains(query[optional], "false")
	return t, nil
}

func invalid(field, words string) error { return &rescind.InvalidError{Field: field, Problem: words} }
