// Command api is an API that embeds a follower. Its argument is the address to listen on.
package main

import (
	"context"
	"fmt"
	"log"
	"net/http"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"rescind"
	"rescind/follow/follower"
	"rescind/token"
)

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: api HOST:PORT")
	}
	key, err := os.ReadFile(os.Getenv("KEYS") + "/follower.key")
	if err != nil {
		log.Fatal("set KEYS to the directory with follower.key and jwks.json: ", err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	node, err := follower.Open(ctx, follower.Config{
		Parents: strings.Split(os.Getenv("PARENTS"), ","),
		Key:     string(key),
		Name:    os.Args[1],
	})
	if err != nil {
		log.Fatal(err)
	}
	defer node.Close()

	verifier, err := token.NewVerifier(ctx, token.VerifierConfig{
		Checker: node,
		Issuers: []token.TrustedIssuer{demoIssuer(os.Getenv("KEYS") + "/jwks.json")},
	})
	if err != nil {
		log.Fatal(err)
	}
	defer verifier.Close()

	hello := func(w http.ResponseWriter, r *http.Request) { fmt.Fprintln(w, "hello") }
	mux := http.NewServeMux()
	mux.Handle("GET /hello", token.Middleware(verifier)(http.HandlerFunc(hello)))

	// Logout stays outside the middleware, which refuses expired tokens and retries.
	logout := func(r *http.Request) error {
		raw, err := token.Bearer(r)
		if err != nil {
			return err
		}
		verified, err := verifier.VerifyToEndSession(raw)
		if err != nil {
			return err
		}
		_, err = node.Revoke(r.Context(), verified.Session(), rescind.AckMajority)
		return err
	}
	mux.HandleFunc("POST /logout", func(w http.ResponseWriter, r *http.Request) {
		if err := logout(r); err != nil {
			token.WriteError(w, err, "api")
		}
	})
	if err := serve(os.Args[1], mux); err != nil {
		log.Fatal(err)
	}
}

// demoIssuer describes the tokens of "rescind dev".
func demoIssuer(jwksFile string) token.TrustedIssuer {
	return token.TrustedIssuer{
		Issuer:     "https://demo.rescind.invalid",
		Audience:   []string{"demo"},
		Algorithms: []string{"ES256"},
		JWKSFile:   jwksFile,
		AuthTime:   true, // Rescind's own tokens need this setting.
	}
}

// serve runs until a signal arrives, and then finishes the open requests.
func serve(addr string, mux *http.ServeMux) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()

	server := &http.Server{Addr: addr, Handler: mux, ReadHeaderTimeout: 5 * time.Second}
	failed := make(chan error, 1)
	go func() { failed <- server.ListenAndServe() }()
	select {
	case err := <-failed:
		return err
	case <-ctx.Done():
	}

	draining, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	return server.Shutdown(draining)
}
