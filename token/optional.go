package token

import (
	"net/http"
	"strings"
)

// warnOfUnreadToken logs a warning if r, which is about to pass as anonymous, carries a JWT where the middleware does
// not look. A handler that reads that JWT itself would accept it after its logout. Clients can repeat the cause at
// will, so each middleware logs the warning once.
func (m *middleware) warnOfUnreadToken(r *http.Request) {
	if m.warned.Load() || !carriesJWT(r) || m.warned.Swap(true) {
		return
	}
	m.verifier.config.Logger.Warn("a request passed token.Optional as anonymous, although a header, cookie or query " +
		"parameter seems to hold a JWT; if the application reads tokens from there, revoked tokens pass: " +
		"add that place to token.TokenFrom")
}

// carriesJWT reports whether the query or a header of r seems to hold a JWT.
func carriesJWT(r *http.Request) bool {
	for _, values := range r.Header {
		for _, value := range values {
			if holdsJWT(value) {
				return true
			}
		}
	}
	return holdsJWT(r.URL.RawQuery)
}

// holdsJWT looks for two JSON objects in base64, which begin with "eyJ": a token's header, and its claims after a dot.
func holdsJWT(text string) bool {
	_, rest, found := strings.Cut(text, "eyJ")
	return found && strings.Contains(rest, ".eyJ")
}
