package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"rescind/guard"
	"rescind/guard/auto"
	"rescind/token"
)

const refreshCookie = "refresh_token"

type api struct {
	guard    *guard.Guard
	secret   []byte
	stopping <-chan struct{} // stopping is closed when the shutdown begins.
}

func (a api) routes() http.Handler {
	registry := prometheus.NewRegistry()
	registry.MustRegister(auto.Metrics(a.guard))

	mux := http.NewServeMux()
	mux.HandleFunc("POST /login", a.login)
	mux.HandleFunc("POST /refresh", a.refresh)
	mux.HandleFunc("POST /logout", a.guard.Logout)
	mux.HandleFunc("POST /logout-everywhere", a.guard.LogoutEverywhere)
	mux.HandleFunc("POST /forgot-password", a.forgotPassword)
	mux.HandleFunc("POST /reset-password", a.resetPassword)
	mux.Handle("POST /password", a.guard.Protect(http.HandlerFunc(a.changePassword)))
	mux.Handle("GET /me", a.guard.Protect(http.HandlerFunc(a.me)))
	mux.Handle("GET /events", a.guard.Protect(http.HandlerFunc(a.events)))
	mux.HandleFunc("GET /ready", a.ready)
	mux.Handle("GET /metrics", promhttp.HandlerFor(registry, promhttp.HandlerOpts{})) // Block it at your load balancer.
	return http.MaxBytesHandler(mux, 64<<10)
}

func (a api) login(w http.ResponseWriter, r *http.Request) {
	if user, ok := formUser(w, r); ok {
		// A real API checks the password here.
		a.writeTokens(w, newSession(user))
	}
}

// refresh exchanges the refresh token for new tokens of the same session.
func (a api) refresh(w http.ResponseWriter, r *http.Request) {
	cookie, err := r.Cookie(refreshCookie)
	if err != nil {
		http.Error(w, "send the cookie "+refreshCookie, http.StatusUnauthorized)
		return
	}
	var session claims
	verified, err := a.guard.Rotate(r.Context(), cookie.Value)
	if err == nil {
		err = verified.Decode(&session)
	}
	if err != nil {
		token.WriteError(w, err, "api")
		return
	}
	a.writeTokens(w, session)
}

func (a api) me(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	fmt.Fprintln(w, tokenOf(r).Token.Subject)
}

// events streams the time until the token is logged out or expires. The last event has the status that a request
// would get: after 401 the client needs a new token, and after 503 it reconnects with the same one.
func (a api) events(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := a.guard.UntilLogout(r.Context(), tokenOf(r))
	defer cancel()
	w.Header().Set("Content-Type", "text/event-stream")
	for {
		fmt.Fprintf(w, "data: %s\n\n", time.Now().Format(time.RFC3339))
		if http.NewResponseController(w).Flush() != nil {
			return
		}
		select {
		case <-ctx.Done():
			fmt.Fprintf(w, "event: end\ndata: %d\n\n", token.Status(context.Cause(ctx)))
			return
		case <-a.stopping: // An open stream would delay the server's shutdown.
			return
		case <-time.After(5 * time.Second):
		}
	}
}

func (a api) changePassword(w http.ResponseWriter, r *http.Request) {
	// A real API checks the old password here.
	a.setPassword(w, r, tokenOf(r).Token.Subject)
}

func (a api) forgotPassword(w http.ResponseWriter, r *http.Request) {
	user, ok := formUser(w, r)
	if !ok {
		return
	}
	link, err := newSession(user).sign(resetKey(a.secret), "reset", resetLifetime)
	if err != nil {
		token.WriteError(w, err, "api")
		return
	}
	// A real API mails this token to the user, in a link to a form, and NEVER answers with it.
	io.WriteString(w, link)
}

// resetPassword receives that form. Opening the link must not use it, because mail scanners open links too.
func (a api) resetPassword(w http.ResponseWriter, r *http.Request) {
	link, err := parseReset(a.secret, r.PostFormValue("token"))
	if err != nil {
		http.Error(w, "the link is invalid or has expired", http.StatusUnauthorized)
		return
	}
	if err := a.guard.UseOnce(r.Context(), link); err != nil {
		token.WriteError(w, err, "api")
		return
	}
	a.setPassword(w, r, link.User)
}

// setPassword ends all tokens and reset links of the user, and opens a new session.
func (a api) setPassword(w http.ResponseWriter, r *http.Request, user string) {
	// A real API stores the new password here.
	if err := a.guard.LogoutUser(r.Context(), user); err != nil {
		log.Print("end the tokens of a user: ", err)
		http.Error(w, "other devices may still be logged in; log in and try again", http.StatusServiceUnavailable)
		return
	}
	a.writeTokens(w, newSession(user))
}

func (a api) ready(w http.ResponseWriter, r *http.Request) {
	select {
	case <-a.stopping:
		http.Error(w, "shutting down", http.StatusServiceUnavailable)
	default:
		a.guard.Ready(w, r)
	}
}

// writeTokens answers with an access token, and puts the refresh token into a cookie that scripts cannot read.
func (a api) writeTokens(w http.ResponseWriter, session claims) {
	access, accessErr := session.sign(a.secret, "access", accessLifetime)
	refresh, refreshErr := session.sign(a.secret, "refresh", refreshLifetime)
	if err := errors.Join(accessErr, refreshErr); err != nil {
		token.WriteError(w, err, "api")
		return
	}
	http.SetCookie(w, &http.Cookie{
		Name: refreshCookie, Value: refresh, Path: "/refresh", MaxAge: int(refreshLifetime.Seconds()),
		HttpOnly: true, Secure: true, SameSite: http.SameSiteStrictMode,
	})
	w.Header().Set("Cache-Control", "no-store")
	io.WriteString(w, access)
}

// formUser returns the form field user. If ok is false, it has answered the request.
func formUser(w http.ResponseWriter, r *http.Request) (user string, ok bool) {
	if user = r.PostFormValue("user"); user == "" || len(user) > 100 {
		http.Error(w, "send the form field user, with 1 to 100 bytes", http.StatusBadRequest)
		return "", false
	}
	return user, true
}

// tokenOf returns the token of a request that Protect has accepted.
func tokenOf(r *http.Request) *token.Verified {
	verified, _ := token.FromContext(r.Context())
	return verified
}
