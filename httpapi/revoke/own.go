package revoke

import (
	"context"
	"net/http"

	"rescind/httpapi/wire"
	"rescind/internal/logout"
	"rescind/token"
)

// Own is the logout that the sender of a request asks for with its own tokens.
type Own struct {
	// Tokens are all the tokens that the request carries. An invalid token is skipped if another is valid.
	Tokens []string

	// Everywhere ends all tokens of the user, and not only the session.
	Everywhere bool
}

// Ended is the answer to a user's own logout.
type Ended struct {
	Status  int // 200, or 202 if a record is not confirmed
	Receipt Receipt
}

// Write answers the request.
func (e Ended) Write(w http.ResponseWriter) { wire.Write(w, e.Status, e.Receipt) }

// LogOut ends the tokens of own, and the refresh token in the body of r if there is one. [token.Verifier.PlanLogout]
// decides what they end. LogOut sets the version header but writes no answer, so the caller can still clear cookies.
func (v *Revoker) LogOut(w http.ResponseWriter, r *http.Request, own Own) (Ended, error) {
	status, receipt, err := v.Logout.End(w, r, own.Tokens, own.Everywhere, v.Asked(r, logout.Request{}))
	return Ended{status, receipt}, err
}

// ServePresented carries out the logout of all tokens that r has presented, and writes the receipt. If it returns an
// error, it has written no answer. It clears the cookies that were read, unless a later logout still needs them.
func (v *Revoker) ServePresented(
	w http.ResponseWriter, r *http.Request, presented token.LogoutRequest, everywhere bool,
) error {
	return v.Logout.ServePresented(w, r, presented, everywhere, v.Asked(r, logout.Request{}))
}

// CarryOut stores the steps of plan, each as a copy of req. CarryOut returns plan.Err only if all steps are confirmed.
// If plan.Err is set and a step is unconfirmed, the error is a 503, because a client would conclude from a 401 that the
// logout is complete.
func (v *Revoker) CarryOut(ctx context.Context, plan token.LogoutPlan, req logout.Request) (logout.Outcome, error) {
	return v.Logout.CarryOut(ctx, plan, req)
}

// LogOutSession ends the session of raw, the token that the sender of r has presented, and writes the receipt. It is
// [Revoker.LogOut] for one token. If LogOutSession returns an error, it has written no answer.
func (v *Revoker) LogOutSession(w http.ResponseWriter, r *http.Request, raw string) error {
	return v.serveOwn(w, r, Own{Tokens: []string{raw}})
}

// LogOutSubject is like LogOutSession, but ends all tokens that were issued to the token's subject up to now.
func (v *Revoker) LogOutSubject(w http.ResponseWriter, r *http.Request, raw string) error {
	return v.serveOwn(w, r, Own{Tokens: []string{raw}, Everywhere: true})
}

func (v *Revoker) serveOwn(w http.ResponseWriter, r *http.Request, own Own) error {
	ended, err := v.LogOut(w, r, own)
	if err == nil {
		ended.Write(w)
	}
	return err
}

// ErrNoSubject is the error of "log out everywhere" for a token that names no user.
var ErrNoSubject = logout.ErrNoSubject
