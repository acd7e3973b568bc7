package forwardauth

import (
	"cmp"
	"net/http"
	"slices"

	"rescind/internal/network/crosssite"
)

// usableHeaders returns the only headers of a proxy's check that may identify the caller, or nil if all may.
func (a *Authorizer) usableHeaders(r *http.Request) http.Header {
	if a.TokenCookie == "" && len(a.TokenHeaders) == 0 {
		return nil
	}

	policy := crosssite.Policy{Trusted: a.TrustedOrigins, IsShared: slices.Contains(a.CORSOrigins, r.Header.Get(origin))}
	method := r.Header.Get(forwardedMethod)
	usable := policy.Usable(r, cmp.Or(method, r.Method)) // Envoy's check by HTTP repeats the client's method.
	if usable == nil {
		return unlessLink(policy, r, method)
	}
	usable[forwardedURI] = r.Header[forwardedURI] // The page has chosen the query.
	return usable
}

// unlessLink returns the headers of a foreign request without its cookies, even if its method is safe, because a proxy
// may pass on nothing that marks a WebSocket. It returns nil if r is not foreign, or if the user has followed a link,
// as with SameSite=Lax. Recognising a link needs the original method.
func unlessLink(policy crosssite.Policy, r *http.Request, method string) http.Header {
	isLink := r.Header.Get(fetchMode) == "navigate" && (method == http.MethodGet || method == http.MethodHead)
	if isLink || !policy.IsForeign(r) {
		return nil
	}
	return crosssite.WithoutCookies(r.Header)
}
