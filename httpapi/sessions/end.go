package sessions

import (
	"cmp"
	"errors"
	"net/http"
	"time"

	"rescind"
	"rescind/httpapi/revoke"
	"rescind/internal/logout"
	"rescind/internal/problem"
	"rescind/token"
)

// EndSession logs out the device that the token belongs to: its session, or
// the token alone if it has none. The token may have expired.
func (e *Endpoints) EndSession(w http.ResponseWriter, r *http.Request) error {
	return e.endBy(w, r, e.Verifier.VerifyToEndSession, (*token.Verified).Session)
}

// EndSessions logs out everywhere: whatever the token's subject was issued up
// to now.
func (e *Endpoints) EndSessions(w http.ResponseWriter, r *http.Request) error {
	return e.endBy(w, r, e.Verifier.VerifyToEndSubject, (*token.Verified).Subject)
}

// proxiedWait is how long a logout that comes through a proxy waits for other nodes. The recipes
// ask the next node after 1.2 s, which may know the revocation by then and answer 401 in place of 202.
const proxiedWait = time.Second

var errNoSubject = &rescind.InvalidError{
	Field: "sub", Problem: "is missing in this token, which names no account to log out; use DELETE /v1/session",
}

// endBy verifies the caller's own token, and revokes what pick makes of it.
func (e *Endpoints) endBy(
	w http.ResponseWriter,
	r *http.Request,
	verify func(raw string) (*token.Verified, error),
	pick func(*token.Verified) rescind.Revocation,
) error {
	if err := e.Access.Anonymous(r); err != nil {
		return err
	}
	raw, err := e.Checks.TokenOf(r)
	if err != nil {
		return err
	}
	verified, err := verify(raw)
	if earlier, ok := errors.AsType[*token.UnconfirmedError](err); ok {
		return e.confirmEarlier(w, r, earlier.Revocation)
	}
	if err != nil {
		return err
	}
	req := logout.Request{Revocation: pick(verified), Protocol: logout.Session}
	if req.Ack, req.Timeout, err = revoke.Confirmation(r); err != nil {
		return err
	}
	if req.Scope == rescind.ScopeSub && req.ID == "" {
		return errNoSubject
	}
	req.Before, req.Timeout = revoke.InList(verified, req.Revocation), cmp.Or(req.Timeout, e.defaultWait(r))
	return e.Serve(w, r, req)
}

// confirmEarlier submits the unconfirmed revocation again that refuses the caller's token. Since
// the caller has asked for another logout, the answer is 401 once it is confirmed, and 503 before.
func (e *Endpoints) confirmEarlier(w http.ResponseWriter, r *http.Request, earlier rescind.Revocation) error {
	if _, err := e.Revoke(w, r, logout.Request{Revocation: earlier, Timeout: e.defaultWait(r)}); problem.OfNode(err) {
		return err
	}
	return token.VerdictError(rescind.Revoked)
}

// defaultWait returns how long to wait for other nodes, or 0 for the default of the node.
func (e *Endpoints) defaultWait(r *http.Request) time.Duration {
	if r.Header["X-Forwarded-For"] == nil {
		return 0
	}
	return min(e.Logout.AckTimeout, proxiedWait)
}
