// Command replicas is an API whose replicas share their logouts, without a disk or a server. It mints its own tokens
// with golang-jwt (tokens.go), and has the routes that most APIs need (api.go). It stores no passwords and sends no
// mail, so anybody can log in: do not expose it.
//
//	JWT_SECRET      the secret that signs tokens: at least 32 bytes, and the same on all replicas
//	LISTEN_ADDR     the address to listen on; the default is 127.0.0.1:8000
//	SHUTDOWN_DELAY  how long to keep serving after SIGTERM while /ready answers 503, such as 5s; the default is 0s
//	RESCIND_*       how the replicas find each other; see package auto
package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"

	"rescind/guard/auto"
)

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
	g, err := auto.Open(ctx, guardConfig(secret))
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
