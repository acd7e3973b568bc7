package revoke

import (
	"cmp"
	"errors"
	"net/http"
	"time"

	"rescind"
	"rescind/internal/logout"
	"rescind/internal/problem"
	"rescind/token"
)

// LogOutSession ends the session of raw, the token that the sender of r has presented, and writes the receipt. It ends
// only the token if that has no session. The token may have expired. If LogOutSession returns an error, it has
// written no answer.
func (v *Revoker) LogOutSession(w http.ResponseWriter, r *http.Request, raw string) error {
	return v.logOut(w, r, raw, v.Verifier.VerifyToEndSession, (*token.Verified).Session)
}

// LogOutSubject is like LogOutSession, but ends all tokens that were issued to the token's subject up to now.
func (v *Revoker) LogOutSubject(w http.ResponseWriter, r *http.Request, raw string) error {
	return v.logOut(w, r, raw, v.Verifier.VerifyToEndSubject, (*token.Verified).Subject)
}

// proxiedWait is how long a logout that comes through a proxy waits for other nodes. After 1.2 s the recipes ask
// the next node. That node may have the revocation by then, and would answer 401 in place of 202.
const proxiedWait = time.Second

// ErrNoSubject is the error of LogOutSubject for a token that names no user.
var ErrNoSubject error = &rescind.InvalidError{
	Field: "sub", Problem: "is missing from this token, so there is no user to log out; use DELETE /v1/session, " +
		"or set subject-claim if another claim names the user",
}

// logOut verifies the caller's own token, and makes the revocation that pick returns for it.
func (v *Revoker) logOut(
	w http.ResponseWriter,
	r *http.Request,
	raw string,
	verify func(raw string) (*token.Verified, error),
	pick func(*token.Verified) rescind.Revocation,
) error {
	verified, err := verify(raw)
	if earlier, ok := errors.AsType[*token.UnconfirmedError](err); ok {
		return v.confirmEarlier(w, r, earlier.Revocation)
	}
	if err != nil {
		return err
	}
	req := logout.Request{Revocation: pick(verified), Protocol: logout.Session}
	if req.Ack, req.Timeout, err = Confirmation(r); err != nil {
		return err
	}
	if req.Scope == rescind.ScopeSub && req.ID == "" {
		return ErrNoSubject
	}
	req.Before, req.Timeout = InList(verified, req.Revocation), cmp.Or(req.Timeout, v.defaultWait(r))
	return v.Serve(w, r, req)
}

// confirmEarlier repeats earlier, an unconfirmed revocation that covers the caller's token. The caller has asked
// for a different logout, which is not carried out. The answer is 401 once earlier is confirmed, and 503 until
// then.
func (v *Revoker) confirmEarlier(w http.ResponseWriter, r *http.Request, earlier rescind.Revocation) error {
	if _, err := v.Revoke(w, r, logout.Request{Revocation: earlier, Timeout: v.defaultWait(r)}); problem.OfNode(err) {
		return err
	}
	return token.VerdictError(rescind.Revoked)
}

// defaultWait returns how long to wait for other nodes, or 0 for the default of the node.
func (v *Revoker) defaultWait(r *http.Request) time.Duration {
	if r.Header["X-Forwarded-For"] == nil {
		return 0
	}
	return min(v.Logout.AckTimeout, proxiedWait)
}
