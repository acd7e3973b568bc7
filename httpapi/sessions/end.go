package sessions

import "net/http"

// EndSession logs out the device that presents the token. It revokes the token's session, or only the token if it
// has no session. The token may have expired.
func (e *Endpoints) EndSession(w http.ResponseWriter, r *http.Request) error {
	return e.endBy(w, r, e.LogOutSession)
}

// EndSessions logs the token's subject out everywhere. It revokes all tokens that were issued to the subject up to
// now.
func (e *Endpoints) EndSessions(w http.ResponseWriter, r *http.Request) error {
	return e.endBy(w, r, e.LogOutSubject)
}

// endBy applies the rate limit of unauthenticated clients, and passes the caller's own token to logOut.
func (e *Endpoints) endBy(
	w http.ResponseWriter, r *http.Request, logOut func(http.ResponseWriter, *http.Request, string) error,
) error {
	if err := e.Access.Anonymous(r); err != nil {
		return err
	}
	raw, err := e.Checks.TokenOf(r)
	if err != nil {
		return err
	}
	return logOut(w, r, raw)
}
