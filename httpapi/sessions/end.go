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

// EndSession logs out the device that presents the token. It revokes the token's session, or only the token if it
// has no session. The token may have expired.
func (e *Endpoints) EndSession(w http.ResponseWriter, r *http.Request) error {
	return e.endBy(w, r, e.Verifier.VerifyToEndSession, (*token.Verified).Session)
}

// EndSessions logs the token's subject out everywhere. It revokes all tokens that were issued to the subject up to
// now.
func (e *Endpoints) EndSessions(w http.ResponseWriter, r *http.Request) error {
	return e.endBy(w, r, e.Verifier.VerifyToEndSubject, (*token.Verified).Subject)
}

// proxiedWait is how long a logout that comes through a proxy waits for other nodes. After 1.2 s the recipes ask
// the next node. That node may have the revocation by then, and would answer 401 in place of 202.
const proxiedWait = time.Second

var errNoSubject = &rescind.InvalidError{
	Field: "sub", Problem: "is missing from this token, so there is no user to log out; use DELETE /v1/session, " +
		"or set subject-claim if another claim names the user",
}

// endBy verifies the caller's own token, and makes the revocation that pick returns for it.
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

// confirmEarlier repeats earlier, an unconfirmed revocation that covers the caller's token. The caller has asked
// for a different logout, which is not carried out. The answer is 401 once earlier is confirmed, and 503 until
// then.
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
