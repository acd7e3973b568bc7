// Command replicas is an API whose replicas share their logouts, in memory or through a database. It mints its own
// tokens with golang-jwt (tokens.go), and has the routes that most APIs need (api.go). It stores no passwords
// (users.go) and sends no mail, so anybody can log in: do not expose it.
//
//	JWT_SECRET      the secret that signs tokens: at least 32 bytes, and the same on all replicas
//	LISTEN_ADDR     the address to listen on; the default is 127.0.0.1:8000
//	SHUTDOWN_DELAY  how long to keep serving after SIGTERM while /ready answers 503, such as 5s; the default is 0s
//	DATABASE_URL    a postgres:// or mysql:// database, in which logouts outlive all replicas; the default is memory
//	RESCIND_*       the cluster key and, without a database, how the replicas find each other; see package auto
//
// The command "replicas healthcheck" succeeds if the replica at LISTEN_ADDR is ready.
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
	command := run
	if len(os.Args) == 2 && os.Args[1] == "healthcheck" {
		command = healthcheck
	}
	if err := command(ctx); err != nil {
		log.Fatal(err)
	}
}

func listenAddr() string { return cmp.Or(os.Getenv("LISTEN_ADDR"), "127.0.0.1:8000") }

// healthcheck asks the running replica whether it is ready. The image has neither a shell nor curl for that.
func healthcheck(ctx context.Context) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+listenAddr()+"/ready", nil)
	if err != nil {
		return err
	}
	client := http.Client{Transport: new(http.Transport), Timeout: 3 * time.Second} // This transport ignores HTTP_PROXY.
	answer, err := client.Do(request)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		return fmt.Errorf("the replica is not ready: /ready answers %s", answer.Status)
	}
	return nil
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

	config := guardConfig(secret)
	if url := os.Getenv("DATABASE_URL"); url != "" {
		if config.DB, err = openDatabase(url); err != nil {
			return err
		}
		defer config.DB.Close() // This runs after the guard's Close, which still writes to the database.
	}

	// Open returns when this replica holds the logouts of the others.
	g, err := auto.Open(ctx, config)
	if err != nil {
		return err
	}
	// Close runs after the last request. It hands unconfirmed logouts to another replica.
	defer func() { err = errors.Join(err, g.Close()) }()

	server := &http.Server{
		Addr:        listenAddr(),
		Handler:     api{guard: g, users: anybody{}, secret: secret, stopping: ctx.Done()}.routes(),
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
