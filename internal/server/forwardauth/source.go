package forwardauth

import (
	"encoding/base64"
	"encoding/pem"
	"net/http"
	"net/url"
	"strings"

	"rescind/token"
)

// Proxies and browsers describe the original request in these headers.
const (
	forwardedMethod = "X-Forwarded-Method"
	forwardedURI    = "X-Forwarded-Uri"
	forwardedHost   = "X-Forwarded-Host"
	forwardedProto  = "X-Forwarded-Proto"
	dpop            = "Dpop"
	origin          = "Origin"
	fetchSite       = "Sec-Fetch-Site"
	fetchMode       = "Sec-Fetch-Mode"
)

// SetOriginal records the method, host and path of the original request in h, for callers that learn them other
// than from X-Forwarded headers.
func SetOriginal(h http.Header, method, host, uri string) {
	values := []string{method, host, uri}
	h[forwardedMethod], h[forwardedHost], h[forwardedURI] = values[0:1:1], values[1:2:2], values[2:3:3]
	delete(h, forwardedProto) // The client may have forged this header.
}

// holderOf returns the original request's evidence of its sender. A proof names the URL that the client used, so the
// proxy must state that URL's host, and may state its scheme.
func holderOf(h http.Header, certificate string) token.Holder {
	scheme, _, _ := strings.Cut(h.Get("Authorization"), " ")
	holder := token.Holder{Scheme: scheme, Proofs: h[dpop], Method: h.Get(forwardedMethod)}
	if len(holder.Proofs) > 0 { // only a proof is compared with the URL
		holder.URL = originalURL(h)
		holder.URL.Host, holder.URL.Scheme = h.Get(forwardedHost), h.Get(forwardedProto)
	}
	if certificate != "" {
		holder.Certificate = derOf(certificate)
	}
	return holder
}

// certificateIn returns the client certificate that the proxy has forwarded. If there are two headers, the client has
// sent one of them.
func (a *Authorizer) certificateIn(h http.Header) string {
	if values := h.Values(a.CertificateHeader); a.CertificateHeader != "" && len(values) == 1 {
		return values[0]
	}
	return ""
}

// derOf reads a certificate as proxies write it in a header. It returns nil where there is none.
func derOf(text string) []byte {
	if strings.HasPrefix(text, "-----BEGIN%20") {
		if plain, err := url.PathUnescape(text); err == nil {
			text = plain
		}
	}
	if block, _ := pem.Decode([]byte(text)); block != nil {
		return block.Bytes
	}
	first, _, _ := strings.Cut(text, ",") // Traefik sends the whole chain, the client's certificate first
	der, err := base64.StdEncoding.DecodeString(strings.Trim(first, ":"))
	if err != nil || len(der) == 0 {
		return nil
	}
	return der
}

// originalURL is that of the request which the proxy asks about, or an empty one. If the path is malformed, the URL has
// only the query, which a backend may still read.
func originalURL(h http.Header) *url.URL {
	if values := h[forwardedURI]; len(values) == 1 {
		if u, err := url.ParseRequestURI(values[0]); err == nil {
			return u
		}
		_, query, _ := strings.Cut(values[0], "?")
		return &url.URL{RawQuery: query}
	}
	return new(url.URL)
}
