// Command service is a follower with package followguard. It serves its readiness and its metrics at the address in its
// argument, and takes its secret from JWT_SECRET.
package main

import (
	"context"
	"log"
	"net/http"
	"os"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"rescind/guard"
	"rescind/guard/followguard"
	"rescind/guard/guardmetrics"
)

func main() {
	g, err := followguard.Open(context.Background(), guard.Config{Secret: []byte(os.Getenv("JWT_SECRET"))})
	if err != nil {
		log.Fatal(err)
	}
	registry := prometheus.NewRegistry()
	registry.MustRegister(guardmetrics.OfFollower(g))

	mux := http.NewServeMux()
	mux.HandleFunc("GET /readyz", g.Ready)
	mux.Handle("GET /metrics", promhttp.HandlerFor(registry, promhttp.HandlerOpts{}))
	log.Fatal(http.ListenAndServe(os.Args[1], mux))
}
