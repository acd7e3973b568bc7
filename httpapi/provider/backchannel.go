package provider

import (
	"errors"
	"net/http"

	"rescind"
	"rescind/httpapi/oauth"
	"rescind/internal/logout"
	"rescind/internal/problem"
)

// PostLogout is OpenID Connect Back-Channel Logout 1.0: the provider tells
// us that a session, or everything of a subject, has ended. A logout token works
// once in the whole cluster, where its jti is kept as if it were a token. The
// logout comes first, so that a provider that is told to try again still can.
func (e *Endpoints) PostLogout(w http.ResponseWriter, r *http.Request) error {
	w.Header()["Pragma"] = oauth.NoCache
	if !e.Messages.TakesLogouts() {
		problem.WriteOAuthError(w, http.StatusForbidden,
			"access_denied", "this node is configured with no audience of logout tokens")
		return nil
	}
	form, err := oauth.Form(w, r, "logout_token")
	if err != nil {
		return err
	}
	raw := form.Get("logout_token")
	asked, err := e.Messages.Logout(raw)
	if err == nil {
		err = e.actOnLogout(w, r, asked)
	}
	if invalid, ok := errors.AsType[*rescind.InvalidError](err); ok {
		err = &problem.Error{Kind: problem.Malformed, Detail: "the logout token can not be acted upon: " + invalid.Error()}
	}
	e.Ledger.Note(e.Log, e.Messages.Outcome(LogoutToken, raw, asked.Message, err))
	if err != nil { // as section 2.8 says, but 503 for what is not the token's fault: providers try that again
		return err
	}
	w.WriteHeader(http.StatusOK)
	return nil
}

// actOnLogout revokes what a logout token asks for, and then the token.
func (e *Endpoints) actOnLogout(w http.ResponseWriter, r *http.Request, asked Logout) error {
	if _, busy := e.Busy.LoadOrStore(asked.Used.Key, true); busy {
		return ErrRepeated
	}
	defer e.Busy.Delete(asked.Used.Key)
	if err := e.unused(asked.Used.Key); err != nil {
		return err
	}
	for _, rev := range append(asked.Revocations, asked.Used) {
		if _, err := e.Revoke(w, r, logout.Request{
			Revocation: rev, Reason: "back-channel logout", Origin: asked.Origin,
		}); err != nil {
			return err
		}
	}
	return nil
}

// unused returns nil if no logout token of this name has been used, as far as
// this node can know.
func (e *Endpoints) unused(jti rescind.Key) error {
	switch e.Node.Check(rescind.Token{Issuer: jti.Issuer, ID: jti.ID}) {
	case rescind.Revoked:
		return ErrRepeated
	case rescind.Unknown:
		return rescind.ErrNotReady
	}
	return nil // Stale, too: a replay does no harm, a logout that is refused does
}
