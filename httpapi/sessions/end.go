package sessions

import (
	"net/http"

	"rescind/httpapi/revoke"
)

// EndSession logs out the device that presents the token. It revokes the token's session, or only the token if it
// has no session. The token may have expired.
func (e *Endpoints) EndSession(w http.ResponseWriter, r *http.Request) error {
	return e.endOwn(w, r, revoke.Own{})
}

// EndSessions logs the token's subject out everywhere. It revokes all tokens that were issued to the subject up to
// now.
func (e *Endpoints) EndSessions(w http.ResponseWriter, r *http.Request) error {
	return e.endOwn(w, r, revoke.Own{Everywhere: true})
}

// endOwn applies the rate limit of unauthenticated clients, and carries out own with the caller's token.
func (e *Endpoints) endOwn(w http.ResponseWriter, r *http.Request, own revoke.Own) error {
	if err := e.Access.Anonymous(r); err != nil {
		return err
	}
	raw, err := e.Checks.TokenOf(r)
	if err != nil {
		return err
	}
	own.Tokens = []string{raw}
	ended, err := e.LogOut(w, r, own)
	if err == nil {
		ended.Write(w)
	}
	return err
}
