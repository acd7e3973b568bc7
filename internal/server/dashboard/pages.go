package dashboard

import (
	"net/http"
	"strings"

	"rescind/internal/server/wire"
)

// policy is the Content Security Policy of every page.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src data:; " +
	"frame-ancestors 'none'; form-action 'self'; base-uri 'none'"

// pages maps a method and path to a handler. It is not a [http.ServeMux], which answers a path that contains // with a
// redirect that repeats the path.
type pages map[string]http.HandlerFunc

// guarded serves the pages with the protections that they share: the strict policy, no cross-origin requests, and small
// bodies.
func (p pages) guarded() http.Handler {
	next := http.NewCrossOriginProtection().Handler(p)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("Content-Security-Policy", policy)
		h.Set("Referrer-Policy", "same-origin") // no-referrer would also remove Origin from our own forms
		h.Set("X-Frame-Options", "DENY")
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Cross-Origin-Opener-Policy", "same-origin")
		h.Set("Cross-Origin-Resource-Policy", "same-origin")
		h.Set("Cache-Control", "no-store")
		r.Body = http.MaxBytesReader(w, r.Body, wire.MaxBody)
		next.ServeHTTP(w, r)
	})
}

// ServeHTTP answers HEAD as GET, and forgives a slash at the end of a page's address.
func (p pages) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	method := r.Method
	if method == http.MethodHead {
		method = http.MethodGet
	}
	trimmed := strings.TrimSuffix(r.URL.Path, "/")
	switch serve := p[method+" "+r.URL.Path]; {
	case serve != nil:
		serve(w, r)
	case method == http.MethodGet && p["GET "+trimmed] != nil:
		leadTo(trimmed)(w, r)
	default:
		http.Error(w, "There is no such page.", http.StatusNotFound)
	}
}

// leadTo returns the handler for an address that people type or bookmark, and that has no page of its own.
func leadTo(path string) http.HandlerFunc {
	return http.RedirectHandler(path, http.StatusSeeOther).ServeHTTP
}
