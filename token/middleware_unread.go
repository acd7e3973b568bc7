package token

// This file detects a token in a header, cookie or query parameter that no Extractor reads, and names the setting that
// would read it.

import (
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
)

// These errors refuse a request whose token is in a place that is not read. Each names the setting that reads it.
var (
	errUnreadHeader = refuse(ErrNoToken, "request", "a header that is not read seems to hold the token; "+
		"add it to checks.token-headers, or in Go to TokenFrom")
	errUnreadCookie = refuse(ErrNoToken, "request", "a cookie that is not read seems to hold the token; "+
		"name it in checks.token-cookie, or in Go add it to TokenFrom")
	errUnreadQuery = refuse(ErrNoToken, "request", "a query parameter that is not read seems to hold the token; "+
		"name it in checks.token-query, or in Go add it to TokenFrom")
)

// explainMissing returns the error for a request in whose places no token was found. missing is the error of the first
// place, or nil if a custom Extractor has returned an empty token.
func explainMissing(r *http.Request, missing error) error {
	switch {
	case missing == nil:
		return errEmptyToken
	case missing != errNoBearer && missing != errNoToken: // The place has its own explanation.
		return missing
	}
	if unread := unreadToken(r); unread != nil {
		return unread
	}
	return missing
}

var errEmptyToken = refuse(ErrMalformed, "form", "the token is empty")

// unreadToken returns the error that says where r seems to carry a JWT, or nil if r carries none.
func unreadToken(r *http.Request) error {
	for name, values := range r.Header {
		switch name {
		case "Cookie", "X-Forwarded-Uri": // These get more exact errors below.
		case "X-Original-Url", "Referer": // These only repeat a URL.
		case "Dpop": // A DPoP proof is a JWT, but no token.
		default:
			if slices.ContainsFunc(values, holdsJWT) {
				return errUnreadHeader
			}
		}
	}
	switch {
	case slices.ContainsFunc(r.Header["Cookie"], holdsJWT):
		return errUnreadCookie
	case r.URL != nil && holdsJWT(r.URL.RawQuery), slices.ContainsFunc(r.Header["X-Forwarded-Uri"], holdsJWT):
		return errUnreadQuery
	}
	return nil
}

// holdsJWT reports whether text seems to contain a JWT. A JSON object in base64 begins with "eyJ". After the header, a
// signed token has a dot and a second object. A directly encrypted token has two dots, because its key part is empty.
func holdsJWT(text string) bool {
	_, rest, found := strings.Cut(text, "eyJ")
	return found && (strings.Contains(rest, ".eyJ") || strings.Contains(rest, ".."))
}

// WarnOfUnreadToken logs a warning if r, which is about to pass as anonymous, carries a JWT where the middleware does
// not look. A handler that reads that JWT itself would accept it after its logout.
//
// Any client can send such requests, so the warning is logged only if warned is false, and sets it. Each gRPC
// interceptor has its own flag, and all middlewares of a verifier share one.
func (v *Verifier) WarnOfUnreadToken(r *http.Request, warned *atomic.Bool) {
	if warned.Load() || unreadToken(r) == nil || warned.Swap(true) {
		return
	}
	v.config.Logger.Warn("a request passed the option Optional as anonymous, although a header, cookie or query " +
		"parameter seems to hold a JWT; if the application reads tokens from there, revoked tokens pass: " +
		"add that place to guard.Config.TokenFrom, token.TokenFrom or tokengrpc.TokenFrom")
}
