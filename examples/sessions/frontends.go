package main

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
)

// frontEnds lists the origins of the application's pages that are served elsewhere, such as https://app.example. It is
// also the guard's TrustedOrigins.
type frontEnds []string

// protection admits only the application's own pages and its front ends. Without it, a form on another site could log
// a visitor in to an account of its choice.
func (f frontEnds) protection() (*http.CrossOriginProtection, error) {
	protection := http.NewCrossOriginProtection()
	for _, origin := range f {
		if strings.Contains(origin, "*") {
			return nil, fmt.Errorf("the login takes no wildcard; list each origin that %s stands for", origin)
		}
		if err := protection.AddTrustedOrigin(origin); err != nil {
			return nil, err
		}
	}
	return protection, nil
}

// share lets the front ends call next with the cookie and any header, and read the answers.
func (f frontEnds) share(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Add("Vary", "Origin")
		origin := r.Header.Get("Origin")
		if !slices.Contains(f, origin) {
			next.ServeHTTP(w, r)
			return
		}

		h.Set("Access-Control-Allow-Origin", origin)
		h.Set("Access-Control-Allow-Credentials", "true")
		if isPreflight := r.Method == http.MethodOptions; !isPreflight {
			next.ServeHTTP(w, r)
			return
		}

		h.Set("Access-Control-Allow-Methods", "GET, POST, PUT, DELETE")
		h.Set("Access-Control-Allow-Headers", r.Header.Get("Access-Control-Request-Headers"))
		w.WriteHeader(http.StatusNoContent)
	})
}
