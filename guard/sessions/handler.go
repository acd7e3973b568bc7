package sessions

import (
	"cmp"
	"context"
	"errors"
	"net/http"

	"rescind"
	"rescind/internal/base/problem"
	"rescind/internal/logout"
	"rescind/internal/network/crosssite"
	"rescind/token"
)

var (
	errNoRefreshToken = problem.Refuse(token.ErrNoToken, "request", "the request has no refresh token")

	errCrossSite = &problem.Error{
		Kind: problem.CrossSite,
		Detail: "the request comes from another site, and so cannot use cookies; let an app log in with Options.NoCookie " +
			"and send its tokens itself, or add your own https site to guard.Config.TrustedOrigins",
	}
)

// Handler returns the routes that clients need. Mount it with http.StripPrefix, and not behind the guard's Protect.
//
//	POST /refresh            answers as Respond does
//	POST /logout             is the guard's Logout
//	POST /logout-everywhere  is the guard's LogoutEverywhere
//	POST /logout-others      ends the user's other sessions, and answers 204
//	GET /sessions            lists the user's sessions as a JSON array, in which the caller's has "current": true
//	DELETE /sessions/{id}    ends one of them, and answers 204, or 404
//
// The first three routes take a refresh token from the field refresh_token of JSON or a form, or from Config.Cookie.
// The two logouts also take an access token, and the other routes need one. A request that relies on a cookie gets 403
// if it would change something and comes from another site than the guard's TrustedOrigins.
//
// A refresh token in the body gets its successor in the body, from any site. The answer also sets Config.Cookie, unless
// the request comes from another site.
func (m *Manager) Handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("POST /refresh", m.serveRefresh)
	mux.HandleFunc("POST /logout", m.guard.Logout)
	mux.HandleFunc("POST /logout-everywhere", m.guard.LogoutEverywhere)
	mux.Handle("POST /logout-others", m.protectChange(m.serveEndOthers))
	mux.Handle("GET /sessions", m.guard.Protect(http.HandlerFunc(m.serveList)))
	mux.Handle("DELETE /sessions/{id}", m.protectChange(m.serveEnd))
	return mux
}

// Respond answers with the results of Login or Refresh. Without an error, it writes the tokens as JSON. It moves the
// refresh token to Config.Cookie if that is set, unless the login had Options.NoCookie.
//
// Respond writes an error as the guard's handlers do, and logs a fault of the server. It adds the member "error", by
// which OAuth libraries recognise a failure. That member is "invalid_grant" if the client must log in again.
func (m *Manager) Respond(w http.ResponseWriter, tokens Tokens, err error) {
	if err != nil {
		m.logFault(err)
		m.host.WriteError(w, problem.WithOAuthCode(err))
		return
	}
	if m.config.Cookie != "" && tokens.wantsCookie() {
		m.SetCookie(w, tokens)
		tokens.RefreshToken = ""
	}
	writeJSON(w, tokens)
}

func (m *Manager) serveRefresh(w http.ResponseWriter, r *http.Request) {
	raw, isInBody, err := m.refreshTokenOf(w, r)
	if err != nil {
		m.Respond(w, Tokens{}, err)
		return
	}
	tokens, err := m.Refresh(r.Context(), raw)
	if err != nil {
		m.Respond(w, tokens, err)
		return
	}

	if m.mayUseCookie(w, r) { // Another site must not put its own session into the cookie.
		http.SetCookie(w, m.cookieOf(crosssite.Host(r), tokens.RefreshToken))
	}
	if !isInBody { // A script must not learn the token in the cookie.
		tokens.RefreshToken = ""
	}
	writeJSON(w, tokens)
}

// refreshTokenOf returns the refresh token in the body of r, or else the one in the cookie.
func (m *Manager) refreshTokenOf(w http.ResponseWriter, r *http.Request) (_ string, isInBody bool, _ error) {
	raw, err := logout.RefreshTokenOf(r)
	switch {
	case raw != "":
		return raw, true, nil
	case errors.Is(err, logout.ErrBodyTooLarge):
		return "", false, errMalformed
	case err != nil && !errors.Is(err, token.ErrNoToken):
		return "", false, &rescind.InvalidError{Field: "refresh_token", Problem: "cannot be read: " + err.Error()}
	case m.config.Cookie == "":
		return "", false, cmp.Or(err, errNoRefreshToken)
	case !m.mayUseCookie(w, r):
		return "", false, crosssite.Explain(r, errCrossSite)
	}

	raw, err = m.readCookie(r)
	return raw, false, err
}

// isFromOtherSite reports whether a logout would ignore Config.Cookie in r.
func (m *Manager) isFromOtherSite(w http.ResponseWriter, r *http.Request) bool {
	places := token.Places{token.FromCookie(m.config.Cookie)}
	_, err := places.ReadLogoutFrom(w, r, m.host.TrustedOrigins)
	return problem.Of(err) == problem.CrossSite
}

// protectChange is the guard's Protect for a route that ends sessions.
func (m *Manager) protectChange(change func(r *http.Request, caller rescind.Token) error) http.Handler {
	return m.guard.Protect(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := change(r, callerOf(r)); err != nil {
			m.writeError(w, err)
			return
		}
		w.WriteHeader(http.StatusNoContent)
	}))
}

func (m *Manager) serveEndOthers(r *http.Request, caller rescind.Token) error {
	return m.EndOthers(r.Context(), caller.Subject, caller.Session)
}

func (m *Manager) serveEnd(r *http.Request, caller rescind.Token) error {
	return m.End(r.Context(), caller.Subject, r.PathValue("id"))
}

func (m *Manager) serveList(w http.ResponseWriter, r *http.Request) {
	caller := callerOf(r)
	sessions, err := m.List(r.Context(), caller.Subject)
	if err != nil {
		m.writeError(w, err)
		return
	}

	type entry struct {
		Session
		Current bool `json:"current"`
	}
	entries := make([]entry, 0, len(sessions))
	for _, session := range sessions {
		entries = append(entries, entry{Session: session, Current: session.ID == caller.Session})
	}
	writeJSON(w, entries)
}

// callerOf returns the access token of a request that has passed the guard's Protect.
func callerOf(r *http.Request) rescind.Token {
	verified, _ := token.FromContext(r.Context())
	return verified.Token
}

func writeJSON(w http.ResponseWriter, body any) {
	w.Header().Set("Cache-Control", "no-store")
	problem.WriteJSON(w, http.StatusOK, body)
}

func (m *Manager) writeError(w http.ResponseWriter, err error) {
	m.logFault(err)
	m.host.WriteError(w, err)
}

// logFault logs err if it is a fault of the server, because the answer does not show the cause. The end of a request's
// context is no fault. A wrapped context.DeadlineExceeded comes from another context, such as one in Config.Claims.
func (m *Manager) logFault(err error) {
	hasRequestEnded := errors.Is(err, context.Canceled) || err == context.DeadlineExceeded
	if token.Status(err) >= http.StatusInternalServerError && !hasRequestEnded {
		m.logFailure("a request about a session has failed", err)
	}
}
