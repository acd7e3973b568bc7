// Command chi is an application that has its own login with go-chi/jwtauth.
// The lines that end in "// +" add logout:
//
//	POST /logout               logs out this device
//	POST /logout-everywhere    logs out all devices
//
// Without RESCIND_* variables, it runs alone. docs/deploy/in-memory.md shows how replicas find each other.
package main

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	"encoding/json"
	"fmt"
	"log"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/go-chi/chi/v5"
	"github.com/go-chi/jwtauth/v5"
	"github.com/lestrrat-go/jwx/v2/jwt"

	"rescind/guard"      // +
	"rescind/guard/auto" // +
	"rescind/token"      // +
)

// newApp returns the application, and a function that stops it.
func newApp(
	ctx context.Context, secret []byte, password string, now func() time.Time,
) (handler http.Handler, closeApp func() error) {
	g := must(auto.Open(ctx, guard.Config{Secret: secret, Lifetime: 24 * time.Hour, UserClaim: "user_id"})) // +

	auth := jwtauth.New("HS256", secret, nil, jwt.WithClock(jwt.ClockFunc(now)))

	// issue answers with an access token and a refresh token that have these claims.
	issue := func(w http.ResponseWriter, claims map[string]any) {
		tokens := map[string]string{}
		for kind, lifetime := range map[string]time.Duration{"access": time.Hour, "refresh": 24 * time.Hour} {
			claims["token_type"] = kind
			jwtauth.SetIssuedAt(claims, now())
			jwtauth.SetExpiry(claims, now().Add(lifetime))
			var err error
			if _, tokens[kind], err = auth.Encode(claims); err != nil {
				http.Error(w, "cannot sign the token", http.StatusInternalServerError)
				return
			}
		}
		w.Header().Set("Content-Type", "application/json")
		json.NewEncoder(w).Encode(tokens)
	}

	router := chi.NewRouter()
	router.Post("/login", func(w http.ResponseWriter, r *http.Request) {
		user, ok := authenticate(r, password)
		if !ok {
			http.Error(w, "wrong user or password", http.StatusUnauthorized)
			return
		}
		issue(w, map[string]any{
			"user_id": user,
			"sid":     rand.Text(), // +
		})
	})
	private := router.With(jwtauth.Verifier(auth), jwtauth.Authenticator(auth))
	private.Post("/refresh", func(w http.ResponseWriter, r *http.Request) {
		if _, err := g.CheckRefresh(r.Context(), jwtauth.TokenFromHeader(r)); err != nil { // +
			token.WriteError(w, err, "api") // +
			return                          // +
		} // +
		issue(w, claimsOf(r))
	})
	private.
		With(g.Protect). // +
		Get("/hello", func(w http.ResponseWriter, r *http.Request) { fmt.Fprintln(w, "hello", claimsOf(r)["user_id"]) })
	router.Post("/logout", g.Logout)                      // +
	router.Post("/logout-everywhere", g.LogoutEverywhere) // +
	return router, g.Close                                // +
}

func claimsOf(r *http.Request) map[string]any {
	_, claims, _ := jwtauth.FromContext(r.Context())
	return claims
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	secret, password := os.Getenv("JWT_SECRET"), os.Getenv("PASSWORD")
	if len(secret) < 32 || password == "" {
		log.Fatal("set JWT_SECRET to 32 or more random characters, and PASSWORD to the users' password")
	}
	handler, closeApp := newApp(ctx, []byte(secret), password, time.Now)
	defer closeApp()
	server := &http.Server{Addr: "127.0.0.1:8000", Handler: handler, ReadHeaderTimeout: 5 * time.Second}
	log.Print("log in with: curl -X POST -u ada http://127.0.0.1:8000/login")
	failed := make(chan error, 1)
	go func() { failed <- server.ListenAndServe() }()
	select {
	case err := <-failed:
		log.Print(err)
	case <-ctx.Done():
	}

	draining, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	server.Shutdown(draining) // Open requests finish before the application closes.
}

// authenticate stands in for the application's user database.
func authenticate(r *http.Request, password string) (user string, ok bool) {
	user, given, _ := r.BasicAuth()
	return user, user != "" && subtle.ConstantTimeCompare([]byte(given), []byte(password)) == 1
}

// must ends the program if it cannot start.
func must[T any](v T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return v
}
