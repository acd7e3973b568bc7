package extauthz

import (
	"cmp"
	"iter"
	"net/http"
	"slices"
	"strings"

	auth "github.com/envoyproxy/go-control-plane/envoy/service/auth/v3"

	"rescind/internal/server/forwardauth"
)

// httpRequest describes the client's request that Envoy asks about.
type httpRequest = auth.AttributeContext_HttpRequest

// headersOf yields the name and the value of each header. Envoy sends the names in lower case.
//
// By default Envoy joins headers of the same name with commas, so two tokens are refused as one malformed token. With
// encode_raw_headers, Envoy lists each header separately.
func headersOf(r *httpRequest) iter.Seq2[string, string] {
	return func(yield func(name, value string) bool) {
		for name, value := range r.GetHeaders() {
			if !yield(name, value) {
				return
			}
		}
		for _, h := range r.GetHeaderMap().GetHeaders() {
			if !yield(h.GetKey(), cmp.Or(string(h.GetRawValue()), h.GetValue())) {
				return
			}
		}
	}
}

// canonicalNames maps the lower-case name of each header that a check reads to its canonical name.
var canonicalNames = func() map[string]string {
	names := make(map[string]string)
	for _, name := range forwardauth.AskedHeaders() {
		names[strings.ToLower(name)] = name
	}
	return names
}()

// checkedHeaders returns the headers that a check reads, including the method, host and path that Envoy reports. It
// also returns other headers that seem to hold a JWT, so that a refusal can name the setting that would read them.
func checkedHeaders(r *httpRequest, tokenHeaders ...string) http.Header {
	header := http.Header{}
	for name, value := range headersOf(r) {
		canonical, ok := canonicalNames[name]
		isNamed := func(named string) bool { return strings.EqualFold(named, name) }
		if !ok && (slices.ContainsFunc(tokenHeaders, isNamed) || name != ":path" && strings.Contains(value, ".eyJ")) {
			canonical, ok = http.CanonicalHeaderKey(name), true
		}
		if ok {
			header[canonical] = append(header[canonical], value)
		}
	}
	forwardauth.SetOriginal(header, r.GetMethod(), r.GetHost(), r.GetPath())
	return header
}

// forgedHeaders returns the names of the request's headers that a backend could mistake for identity headers.
func forgedHeaders(authorizer *forwardauth.Authorizer, r *httpRequest) (names []string) {
	isControl := func(c rune) bool { return c <= ' ' }
	for name := range headersOf(r) {
		if authorizer.Forges(name) && !strings.ContainsFunc(name, isControl) {
			names = append(names, name)
		}
	}
	return names
}
