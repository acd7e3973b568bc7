package sessions

import "net/http"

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
	presented, err := e.Checks.Places().ReadLogoutFrom(w, r, e.Checks.TrustedOrigins)
	if err != nil {
		return err
	}
	if query := r.URL.Query(); e.Checks.TokenQuery != "" && query.Has(e.Checks.TokenQuery) {
		query.Del(e.Checks.TokenQuery) // A logout refuses the parameters that it does not know.
		r = r.Clone(r.Context())
		r.URL.RawQuery = query.Encode()
	}
	return e.ServePresented(w, r, presented, everywhere)
}
