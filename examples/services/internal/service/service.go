// Package service holds what the shop's services have in common: whose tokens they trust, how they export metrics,
// and how they start and stop.
package service

import (
	"cmp"
	"context"
	"crypto"
	"fmt"
	"log"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/golang-jwt/jwt/v5"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"rescind/token"
)

// Issuer describes the tokens of the login service. Logouts are stored under its name, so all services must use the
// same one.
func Issuer() (token.TrustedIssuer, error) {
	key, err := jwt.ParseEdPublicKeyFromPEM([]byte(os.Getenv("PUBLIC_KEY")))
	if err != nil {
		return token.TrustedIssuer{}, fmt.Errorf("set PUBLIC_KEY to the login service's public Ed25519 key: %w", err)
	}
	return token.TrustedIssuer{
		Issuer:     "https://login.example",
		Audience:   []string{"shop"},
		Algorithms: []string{"EdDSA"},
		PublicKeys: []crypto.PublicKey{key},
	}, nil
}

// Metrics serves the guard's metrics and those of the process to Prometheus. Block its route at your load balancer.
func Metrics(ofGuard prometheus.Collector) http.Handler {
	registry := prometheus.NewRegistry()
	registry.MustRegister(
		ofGuard,
		collectors.NewGoCollector(collectors.WithGoCollectorRuntimeMetrics(collectors.MetricsGC)),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
	)
	return promhttp.HandlerFor(registry, promhttp.HandlerOpts{})
}

// Me names the caller of a protected route.
func Me(w http.ResponseWriter, r *http.Request) {
	caller, _ := token.FromContext(r.Context())
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	fmt.Fprintln(w, caller.Token.Subject)
}

// Main calls run with a context that ends at SIGTERM or an interrupt.
func Main(run func(context.Context) error) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx); err != nil {
		log.Fatal(err)
	}
}

// Serve answers requests until ctx ends, and then finishes those that have begun.
func Serve(ctx context.Context, handler http.Handler) error {
	delay, err := time.ParseDuration(cmp.Or(os.Getenv("SHUTDOWN_DELAY"), "0s"))
	if err != nil {
		return fmt.Errorf("set SHUTDOWN_DELAY to a duration such as 5s: %w", err)
	}

	server := &http.Server{
		Addr:        cmp.Or(os.Getenv("LISTEN_ADDR"), "127.0.0.1:8000"),
		Handler:     handler,
		ReadTimeout: 10 * time.Second,
		IdleTimeout: 2 * time.Minute,
		Protocols:   new(http.Protocols),
	}
	server.Protocols.SetHTTP1(true)
	server.Protocols.SetUnencryptedHTTP2(true) // for gRPC

	failed := make(chan error, 1)
	go func() { failed <- server.ListenAndServe() }()
	select {
	case err := <-failed:
		return err
	case <-ctx.Done():
	}

	time.Sleep(delay) // The load balancer sends requests until it notices that this replica is leaving.
	deadline, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	return server.Shutdown(deadline)
}
