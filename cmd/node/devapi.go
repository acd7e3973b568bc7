package main

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"

	"rescind/cluster"
	"rescind/guard"
	"rescind/token"
	"rescind/token/issuer"
)

// maxLoginBytes bounds the form of a login.
const maxLoginBytes = 16 << 10

// devAPI is the application at each node of 'rescind dev'. It has the routes of the README's program, and a guard on
// the node's own list. Its login checks no password.
type devAPI struct {
	guard  *guard.Guard
	issuer *issuer.Issuer

	loggedIn func(accessToken string) // This function gets the token of each login.
}

// newDevAPI returns the application of node n. The caller closes its guard.
func newDevAPI(n *cluster.Node, sessions *issuer.Issuer, loggedIn func(string), log *slog.Logger) (devAPI, error) {
	cfg := guard.Config{Issuer: sessions.Trust(), Lifetime: n.MaxLifetime(), Logger: log}
	g, err := guard.New(context.Background(), n, cfg)
	return devAPI{guard: g, issuer: sessions, loggedIn: loggedIn}, err
}

// before serves the application's paths, and passes all others to next. A ServeMux must not see those, because it would
// redirect a forward-auth request whose path has // in it.
func (a devAPI) before(next http.Handler) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("POST /login", http.MaxBytesHandler(http.HandlerFunc(a.login), maxLoginBytes))
	mux.Handle("GET /me", a.guard.Protect(http.HandlerFunc(a.me)))
	mux.HandleFunc("POST /logout", a.guard.Logout)
	mux.HandleFunc("POST /logout-everywhere", a.guard.LogoutEverywhere)

	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/login", "/me", "/logout", "/logout-everywhere":
			mux.ServeHTTP(w, r)
		default:
			next.ServeHTTP(w, r)
		}
	})
}

func (a devAPI) login(w http.ResponseWriter, r *http.Request) {
	user := r.FormValue("user")
	if user == "" {
		http.Error(w, "send a short form with the field user, as in: curl -d user=ada", http.StatusBadRequest)
		return
	}

	pair, err := a.issuer.Login(r.Context(), user, issuer.LoginOptions{ClientID: "demo"})
	if err != nil {
		token.WriteError(w, err, "api")
		return
	}
	a.loggedIn(pair.AccessToken)
	writeLine(w, pair.AccessToken)
}

func (devAPI) me(w http.ResponseWriter, r *http.Request) {
	verified, _ := token.FromContext(r.Context()) // Protect has put it there.
	writeLine(w, verified.Token.Subject)
}

func writeLine(w http.ResponseWriter, line string) {
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	fmt.Fprintln(w, line)
}
