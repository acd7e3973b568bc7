package provider

import (
	"context"
	"errors"
	"net/http"

	"rescind"
	"rescind/internal/base/problem"
	"rescind/internal/logout"
	"rescind/internal/server/oauth"
)

// PostLogout implements OpenID Connect Back-Channel Logout 1.0, by which a provider reports that one session or all
// sessions of a subject have ended. A logout token works once in the whole cluster, because its jti is stored like
// a revoked token's. It is marked as used only after the logout is confirmed, so a provider that gets 503 can
// retry.
func (e *Endpoints) PostLogout(w http.ResponseWriter, r *http.Request) error {
	w.Header()["Pragma"] = oauth.NoCache
	if !e.Messages.TakesLogouts() {
		problem.WriteOAuthError(w, http.StatusForbidden,
			"access_denied", "back-channel logout is disabled: no issuer has a logout-audience")
		return nil
	}
	form, err := oauth.Form(w, r, "logout_token")
	if err != nil {
		return err
	}
	raw := form.Get("logout_token")
	asked, err := awaitKeys(e, func() (Logout, error) { return e.Messages.Logout(raw) })
	if err == nil {
		err = e.actOnLogout(w, outlastSender(r), asked)
	}
	if invalid, ok := errors.AsType[*rescind.InvalidError](err); ok {
		err = &problem.Error{Kind: problem.Malformed, Detail: "the logout token cannot be applied: " + invalid.Error()}
	}
	e.Ledger.Note(e.Log, e.Messages.Outcome(LogoutToken, raw, asked.Message, err))
	return err // The answer is 400 (section 2.8), or 503 if the token is not at fault, so that the provider retries.
}

// actOnLogout revokes what a logout token asks for, and answers unless it returns an error.
func (e *Endpoints) actOnLogout(w http.ResponseWriter, r *http.Request, asked Logout) error {
	release, err := e.reserve(r.Context(), asked.Used.Key)
	if err != nil {
		return err
	}
	defer release()
	what := asked.logout("back-channel logout")
	what.Used = asked.Used
	return e.serveMessage(w, r, what, logout.BackChannel, asked.Origin)
}

// serveMessage carries out m, and answers with a status alone. If it returns an error, it has written no answer.
func (e *Endpoints) serveMessage(
	w http.ResponseWriter, r *http.Request, m logout.Message, protocol logout.Protocol, origin logout.Origin,
) error {
	from := e.SenderOf(r, protocol)
	from.Origin = origin
	out, err := e.Logout.RevokeMessage(r.Context(), m, from)
	out.SetVersion(w)
	if err == nil {
		w.WriteHeader(out.Status)
	}
	return err
}

// reserve takes a lock on the single-use message that used names. If another request holds the lock, reserve waits,
// because that request may still fail. It returns ErrRepeated if this node knows that the message has been
// consumed. Without an error, the caller must call release.
func (e *Endpoints) reserve(ctx context.Context, used rescind.Key) (release func(), err error) {
	done := make(chan struct{})
	for {
		other, busy := e.Busy.LoadOrStore(used, done)
		if !busy {
			break
		}
		select {
		case <-other.(chan struct{}):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	release = func() {
		e.Busy.Delete(used)
		close(done)
	}
	// With any earlier time of issue, a logout of all users of the issuer would look like a use.
	switch e.Node.Check(rescind.Token{Issuer: used.Issuer, ID: used.ID, IssuedAt: rescind.Ever}) {
	case rescind.Revoked:
		err = ErrRepeated
	case rescind.Unknown:
		err = rescind.ErrNotReady
	default: // also Stale: a replay is harmless, but a refused logout is not
		return release, nil
	}
	release()
	return nil, err
}
