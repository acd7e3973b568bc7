package sessions

import (
	"net/http"

	"rescind/internal/logout"
)

// EndSession logs out the device that presents the token. It revokes the token's session, or only the token if it
// has no session. The token may have expired.
func (e *Endpoints) EndSession(w http.ResponseWriter, r *http.Request) error {
	return e.endOwn(w, r, false)
}

// EndSessions logs the token's subject out everywhere. It revokes all tokens that were issued to the subject up to
// now.
func (e *Endpoints) EndSessions(w http.ResponseWriter, r *http.Request) error {
	return e.endOwn(w, r, true)
}

// endOwn applies the rate limit of unauthenticated clients, and ends the caller's own tokens.
func (e *Endpoints) endOwn(w http.ResponseWriter, r *http.Request, everywhere bool) error {
	if err := e.Access.Anonymous(r); err != nil {
		return err
	}
	route := logout.Route{Places: e.Checks.Places(), TrustedOrigins: e.Checks.TrustedOrigins, Everywhere: everywhere}
	if name := e.Checks.TokenQuery; name != "" && r.URL.Query().Has(name) {
		route.Ignores = func(parameter string) bool { return parameter == name }
	}
	_, err := e.Logout.Serve(w, r, route, e.SenderOf(r, logout.Session))
	return err
}
