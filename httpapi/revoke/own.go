package revoke

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"rescind"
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
	plan := v.Verifier.PlanLogout(token.OwnLogout{
		Tokens: own.Tokens, Everywhere: own.Everywhere, RefreshToken: func() (string, error) { return refreshTokenOf(r) },
	})
	if len(plan.Steps) == 0 {
		return Ended{}, plan.Err
	}
	ack, timeout, err := Confirmation(r)
	if err != nil {
		return Ended{}, err
	}
	req := logout.Request{Protocol: logout.Session, Ack: ack, Timeout: cmp.Or(timeout, v.defaultWait(r))}
	out, err := v.CarryOut(r.Context(), plan, v.Asked(r, req))
	if out.Version != "" {
		w.Header().Set(token.VersionHeader, out.Version)
	}
	if err != nil {
		return Ended{}, err
	}
	receipt := NewReceipt(out.Receipt, out.Confirmed)
	receipt.Ended, receipt.RefreshTokenEnded = endedNames[plan.Ends], plan.EndsRefreshToken
	return Ended{out.Status, receipt}, nil
}

// ServePresented carries out the logout of all tokens that r has presented, and writes the receipt. If it returns an
// error, it has written no answer. It clears the cookies that were read, unless a later logout still needs them.
func (v *Revoker) ServePresented(
	w http.ResponseWriter, r *http.Request, presented token.LogoutRequest, everywhere bool,
) error {
	ended, err := v.LogOut(w, r, Own{Tokens: presented.Tokens, Everywhere: everywhere})
	// An expired token cannot log out everywhere, but can still end its session.
	mayLiveOn := errors.Is(err, token.ErrTooLarge) || everywhere && errors.Is(err, token.ErrExpired)
	if ended.Status == http.StatusOK || token.Status(err) == http.StatusUnauthorized && !mayLiveOn {
		presented.ClearCookies(w)
	}
	if err == nil {
		ended.Write(w)
	}
	return presented.Refusal(err)
}

var endedNames = map[rescind.Scope]string{
	rescind.ScopeJTI: "token", rescind.ScopeSID: "session", rescind.ScopeSub: "user",
}

// CarryOut stores the steps of plan, each as a copy of req. CarryOut returns plan.Err only if all steps are confirmed.
// If plan.Err is set and a step is unconfirmed, the error is a 503, because a client would conclude from a 401 that the
// logout is complete.
func (v *Revoker) CarryOut(ctx context.Context, plan token.LogoutPlan, req logout.Request) (logout.Outcome, error) {
	steps := slices.DeleteFunc(slices.Clone(plan.Steps), func(s token.LogoutStep) bool {
		return s.Scope == rescind.ScopeSub && s.ID == ""
	})
	if len(steps) < len(plan.Steps) {
		plan.Err = ErrNoSubject
	}
	if plan.Err != nil {
		req.Protocol = logout.Protocol{}
	}
	req.ByToken, req.ExtraWarnings = true, plan.Warnings
	var all []logout.Request
	var overQuota error
	for _, step := range steps {
		if err := v.Logout.Charge(step.User, step.Revocation, step.Before...); err != nil {
			overQuota = err
			continue
		}
		req.Revocation, req.Before = step.Revocation, step.Before
		req.AwaitNextLogin = plan.Err == nil
		all = append(all, req)
		req.ExtraWarnings = nil
	}
	out, err := v.Logout.RevokeAll(ctx, all)
	return out, cmp.Or(err, overQuota, plan.Err)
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
var ErrNoSubject error = &rescind.InvalidError{
	Field: "sub", Problem: "is missing from this token, so there is no user to log out; use DELETE /v1/session, " +
		"or set subject-claim if another claim names the user",
}

// proxiedWait is how long a logout that comes through a proxy waits for other nodes. After 1.2 s the recipes give up on
// this node and ask the next.
const proxiedWait = time.Second

// defaultWait returns how long to wait for other nodes, or 0 for the default of the node.
func (v *Revoker) defaultWait(r *http.Request) time.Duration {
	if r.Header["X-Forwarded-For"] == nil {
		return 0
	}
	return min(v.Logout.AckTimeout, proxiedWait)
}
