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
//
// A token that predates the list may be a stolen one, so it ends only its own session. The error is then
// token.ErrPredated, or a 503 until that logout is confirmed.
func (v *Revoker) LogOutSubject(w http.ResponseWriter, r *http.Request, raw string) error {
	err := v.logOut(w, r, raw, v.Verifier.VerifyToEndSubject, (*token.Verified).Subject)
	if errors.Is(err, token.ErrPredated) {
		return cmp.Or(v.endSessionInstead(w, r, raw), err)
	}
	return err
}

// endSessionInstead ends the session of raw, and writes no receipt, because the caller has asked for another logout.
func (v *Revoker) endSessionInstead(w http.ResponseWriter, r *http.Request, raw string) error {
	verified, err := v.Verifier.VerifyToEndSession(raw)
	if err != nil {
		return err
	}
	req, err := v.ownRequest(r, verified, verified.Session())
	if err == nil {
		_, err = v.Revoke(w, r, req)
	}
	return err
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
	req, err := v.ownRequest(r, verified, pick(verified))
	if err != nil {
		return err
	}
	if req.Scope == rescind.ScopeSub && req.ID == "" {
		return ErrNoSubject
	}
	req.Protocol = logout.Session
	return v.Serve(w, r, req)
}

// ownRequest returns the request for rev, which the holder of verified has asked for with r. It has no Protocol.
func (v *Revoker) ownRequest(
	r *http.Request, verified *token.Verified, rev rescind.Revocation,
) (logout.Request, error) {
	ack, timeout, err := Confirmation(r)
	return logout.Request{
		Revocation: rev, Before: InList(verified, rev), Ack: ack, Timeout: cmp.Or(timeout, v.defaultWait(r)),
	}, err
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
