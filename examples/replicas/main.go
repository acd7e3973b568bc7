// Command replicas is an API whose replicas share their logouts, without a disk or a server. It mints its own tokens
// with golang-jwt. The login asks for no password, so do not expose it.
//
//	JWT_SECRET      the secret that signs tokens: at least 32 bytes, and the same on all replicas
//	LISTEN_ADDR     the address to listen on; the default is 127.0.0.1:8000
//	SHUTDOWN_DELAY  how long to keep serving after SIGTERM while /ready answers 503, such as 5s; the default is 0s
//	RESCIND_*       how the replicas find each other; see package auto
package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/guard"
	"rescind/guard/auto"
	"rescind/token"
)

const lifetime = time.Hour

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx); err != nil {
		log.Fatal(err)
	}
}

// run serves the API until ctx ends.
func run(ctx context.Context) (err error) {
	secret := []byte(os.Getenv("JWT_SECRET"))
	if len(secret) < 32 {
		return errors.New("set JWT_SECRET to at least 32 random bytes, such as the output of: openssl rand -base64 32")
	}
	delay, err := time.ParseDuration(cmp.Or(os.Getenv("SHUTDOWN_DELAY"), "0s"))
	if err != nil {
		return fmt.Errorf("set SHUTDOWN_DELAY to a duration such as 5s: %w", err)
	}

	// Open returns when this replica holds the logouts of the others.
	g, err := auto.Open(ctx, guard.Config{Secret: secret, Lifetime: lifetime})
	if err != nil {
		return err
	}
	// Close runs after the last request. It hands unconfirmed logouts to another replica.
	defer func() { err = errors.Join(err, g.Close()) }()

	server := &http.Server{
		Addr:        cmp.Or(os.Getenv("LISTEN_ADDR"), "127.0.0.1:8000"),
		Handler:     api{guard: g, secret: secret, stopping: ctx.Done()}.routes(),
		ReadTimeout: 10 * time.Second,
		IdleTimeout: 2 * time.Minute,
	}
	failed := make(chan error, 1)
	go func() { failed <- server.ListenAndServe() }()
	select {
	case err := <-failed:
		return err
	case <-ctx.Done():
	}

	time.Sleep(delay) // The load balancer sends requests until it notices that this replica is not ready.
	deadline, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	return server.Shutdown(deadline)
}

type api struct {
	guard    *guard.Guard
	secret   []byte
	stopping <-chan struct{} // stopping is closed when the shutdown begins.
}

func (a api) routes() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("POST /login", a.login)
	mux.Handle("GET /me", a.guard.Protect(http.HandlerFunc(a.me)))
	mux.HandleFunc("POST /logout", a.guard.Logout)
	mux.HandleFunc("POST /logout-everywhere", a.guard.LogoutEverywhere)
	mux.Handle("POST /password", a.guard.Protect(http.HandlerFunc(a.changePassword)))
	mux.HandleFunc("GET /ready", a.ready)
	return http.MaxBytesHandler(mux, 64<<10)
}

func (a api) login(w http.ResponseWriter, r *http.Request) {
	user := r.PostFormValue("user")
	if user == "" || len(user) > 100 {
		http.Error(w, "send the form field user, with 1 to 100 bytes", http.StatusBadRequest)
		return
	}
	// A real API checks the password here.
	a.writeToken(w, user)
}

func (a api) me(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	fmt.Fprintln(w, userOf(r))
}

// changePassword ends all tokens of the user, and answers a new one.
func (a api) changePassword(w http.ResponseWriter, r *http.Request) {
	// A real API stores the new password here.
	if err := a.guard.LogoutUser(r.Context(), userOf(r)); err != nil {
		log.Print("end the tokens of a user: ", err)
		http.Error(w, "other devices may still be logged in; log in and try again", http.StatusServiceUnavailable)
		return
	}
	a.writeToken(w, userOf(r))
}

func (a api) ready(w http.ResponseWriter, r *http.Request) {
	select {
	case <-a.stopping:
		http.Error(w, "shutting down", http.StatusServiceUnavailable)
	default:
		a.guard.Ready(w, r)
	}
}

// writeToken answers with a new token for user.
func (a api) writeToken(w http.ResponseWriter, user string) {
	now := time.Now()
	raw, err := jwt.NewWithClaims(jwt.SigningMethodHS256, jwt.RegisteredClaims{
		Subject:   user,
		ID:        rand.Text(),
		IssuedAt:  jwt.NewNumericDate(now),
		ExpiresAt: jwt.NewNumericDate(now.Add(lifetime)),
	}).SignedString(a.secret)
	if err != nil {
		log.Print("sign a token: ", err)
		http.Error(w, "the token could not be signed", http.StatusInternalServerError)
		return
	}
	w.Header().Set("Cache-Control", "no-store")
	io.WriteString(w, raw)
}

// userOf returns the user of a request that Protect has accepted.
func userOf(r *http.Request) string {
	verified, _ := token.FromContext(r.Context())
	return verified.Token.Subject
}
