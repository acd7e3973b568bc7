package auto_test

import (
	"context"
	"fmt"
	"log"
	"log/slog"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"rescind/guard"
	"rescind/guard/auto"
)

func ExampleMetrics() {
	settings := map[string]string{"RESCIND_CLUSTER_ALONE": "true"}
	g, err := auto.Open(context.Background(), guard.Config{
		OwnParser: true, Lifetime: time.Hour,
		Getenv: func(name string) string { return settings[name] }, Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		log.Fatal(err)
	}
	defer g.Close()

	registry := prometheus.NewRegistry()
	registry.MustRegister(auto.Metrics(g))
	families, _ := registry.Gather()
	for _, family := range families {
		if family.GetName() == "rescind_ready" {
			fmt.Println("ready:", family.Metric[0].Gauge.GetValue())
		}
	}
	// Output: ready: 1
}
