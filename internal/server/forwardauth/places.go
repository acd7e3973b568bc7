package forwardauth

import (
	"fmt"
	"net/http"
	"slices"

	"rescind/internal/network/crosssite"
	"rescind/token"
)

// newPlaces returns the places that s names. fromQuery makes the place for a query parameter.
func newPlaces(s Settings, fromQuery func(name string) token.Extractor) token.Places {
	places := token.Places{token.FromAuthorization(s.TokenSchemes...)}
	for _, name := range s.TokenHeaders {
		if extract := s.TokenSchemes.FromHeader(name); http.CanonicalHeaderKey(name) == "Authorization" {
			places[0] = extract
		} else {
			places = append(places, extract)
		}
	}
	if s.TokenCookie != "" {
		places = append(places, token.FromCookie(s.TokenCookie))
	}
	if s.TokenQuery != "" {
		places = append(places, fromQuery(s.TokenQuery))
	}
	return places
}

// fromOriginalQuery takes the token from the URL of the request that a proxy asks about.
func fromOriginalQuery(name string) token.Extractor {
	extract := token.FromQuery(name)
	return func(r *http.Request) (string, error) { return extract(&http.Request{URL: originalURL(r.Header)}) }
}

// checkTokenHeaders refuses the names of headers that have another meaning for a check.
func checkTokenHeaders(names []string) error {
	for _, name := range names {
		canonical := http.CanonicalHeaderKey(name)
		if name == "" || canonical != "Authorization" && slices.Contains(AskedHeaders(), canonical) {
			return fmt.Errorf("header %.80q cannot carry the token; remove it from checks.token-headers (TokenHeaders), "+
				"and name a cookie in checks.token-cookie or a query parameter in checks.token-query", name)
		}
	}
	return nil
}

// deadCookies is a refusal whose response also deletes cookies.
type deadCookies struct {
	error
	header http.Header
}

func (d *deadCookies) Unwrap() error { return d.error }

// withDeadCookies adds to a 401 the deletion of the original request's cookie, if its token can never pass again.
// Another site must not be able to delete the cookie.
func (a *Authorizer) withDeadCookies(err error, r *http.Request, termsOf func() (Terms, error)) error {
	h := r.Header
	if err == nil || a.TokenCookie == "" || h["Cookie"] == nil || kindOf(err).Status != http.StatusUnauthorized {
		return err
	}
	if a.usableHeaders(r) != nil {
		return err
	}
	terms, _ := termsOf()
	dead, original := &deadCookies{err, http.Header{}}, &http.Request{Header: h, URL: originalURL(h)}
	a.Verifier.ClearDeadCookies(dead.header, original, a.forwardedPlaces(), terms.Optional)
	return dead
}

// forwardedPlaces returns the places of the requests that proxies ask about.
func (a *Authorizer) forwardedPlaces() token.Places {
	if a.places == nil { // The Authorizer is not from New.
		return newPlaces(a.Settings, fromOriginalQuery)
	}
	return a.places
}

// Places returns the places of a request that is addressed to the node itself, such as a logout.
func (a *Authorizer) Places() token.Places { return newPlaces(a.Settings, token.FromQuery) }

// TokensOf returns the tokens of a request that is addressed to the node itself. It looks in the same places as a
// check. A backend may have sent r with its client's headers, so the host says nothing, and only Sec-Fetch-Site can
// make r foreign.
func (a *Authorizer) TokensOf(r *http.Request) (token.Presented, error) {
	policy := crosssite.Policy{Trusted: a.TrustedOrigins, IsShared: true}
	return a.Places().ReadUsable(r, unlessLink(policy, r, r.Method))
}
