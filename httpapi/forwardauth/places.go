package forwardauth

import (
	"errors"
	"fmt"
	"net/http"
	"slices"

	"rescind/internal/hooks"
	"rescind/token"
)

// places holds the token extractors that [Settings] configure, for either forwarded or direct requests.
type places struct {
	all           token.Places
	withoutCookie token.Places // nil unless a cookie is named
}

// newPlaces returns the places that s names. fromQuery makes the place for a query parameter.
func newPlaces(s Settings, fromQuery func(name string) token.Extractor) places {
	headers := token.Places{token.FromAuthorization(s.TokenSchemes...)}
	for _, name := range s.TokenHeaders {
		if extract := s.TokenSchemes.FromHeader(name); http.CanonicalHeaderKey(name) == "Authorization" {
			headers[0] = extract
		} else {
			headers = append(headers, extract)
		}
	}
	var query token.Places
	if s.TokenQuery != "" {
		query = token.Places{fromQuery(s.TokenQuery)}
	}
	if s.TokenCookie == "" {
		return places{all: slices.Concat(headers, query)}
	}
	return places{
		all:           slices.Concat(headers, token.Places{token.FromCookie(s.TokenCookie)}, query),
		withoutCookie: slices.Concat(headers, query),
	}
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

var errCrossSiteCookie = &token.Error{
	Check: "request", Err: token.ErrNoToken, Reason: "the token's cookie is ignored on a cross-site request",
}

// read returns the tokens of r, whose original method is method. The cookie of a cross-site request does not
// authenticate the caller. The cookie still reaches the backend, so its token is among the Others, even if the error is
// token.ErrNoToken.
func (p places) read(r *http.Request, method string) (token.Presented, error) {
	found, err := p.all.Read(r)
	if err != nil || p.withoutCookie == nil || ownSite(r.Header, method) {
		return found, err
	}
	usable, err := p.withoutCookie.Read(r)
	if errors.Is(err, token.ErrNoToken) {
		err = errCrossSiteCookie
	}
	usable.Others = slices.DeleteFunc(found.All(), func(raw string) bool { return raw == usable.Token })
	return usable, err
}

// deadCookies is a refusal whose response also deletes cookies.
type deadCookies struct {
	error
	header http.Header
}

func (d *deadCookies) Unwrap() error { return d.error }

// withDeadCookies adds to a 401 the deletion of the original request's cookie, if its token can never pass again.
func (a *Authorizer) withDeadCookies(err error, h http.Header, termsOf func() (Terms, error)) error {
	if err == nil || a.TokenCookie == "" || h["Cookie"] == nil || kindOf(err).Status != http.StatusUnauthorized {
		return err
	}
	terms, _ := termsOf()
	dead, original := &deadCookies{err, http.Header{}}, &http.Request{Header: h, URL: originalURL(h)}
	hooks.Of(a.Verifier).ClearDead(dead.header, original, a.forwardedPlaces().all, terms.Optional)
	return dead
}

// ownSite reports whether a cookie may identify the sender of a request. On a cross-site request, the cookie counts
// only if the user followed a link, as with SameSite=Lax. Recognising a link needs the original method, so a cross-site
// cookie never counts if the proxy omits the method.
func ownSite(h http.Header, method string) bool {
	if h.Get(fetchSite) != "cross-site" {
		return true
	}
	return h.Get(fetchMode) == "navigate" && (method == http.MethodGet || method == http.MethodHead)
}

// forwardedPlaces returns the places of the requests that proxies ask about.
func (a *Authorizer) forwardedPlaces() places {
	if a.places.all == nil { // The Authorizer is not from New.
		return newPlaces(a.Settings, fromOriginalQuery)
	}
	return a.places
}

// Places returns the places of a request that is addressed to the node itself, such as a logout.
func (a *Authorizer) Places() token.Places { return newPlaces(a.Settings, token.FromQuery).all }

// TokensOf returns the tokens of a request that is addressed to the node itself. It looks in the same places as a
// check.
func (a *Authorizer) TokensOf(r *http.Request) (token.Presented, error) {
	return newPlaces(a.Settings, token.FromQuery).read(r, r.Method)
}
