package main

import (
	"fmt"
	"net/http"
	"strings"

	"github.com/rs/cors"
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
	if len(f) == 0 {
		return next // To package cors, an empty list means every origin.
	}
	return cors.New(cors.Options{
		AllowedOrigins:   f,
		AllowedMethods:   []string{http.MethodGet, http.MethodPost, http.MethodPut, http.MethodDelete},
		AllowedHeaders:   []string{"*"},
		AllowCredentials: true,
	}).Handler(next)
}
