package followermetrics

import (
	"bytes"
	"fmt"
	"log"
	"log/slog"
	"os"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"rescind/follow/follower"
)

// A follower that has reached no parent is not ready, and can't say how far it is behind.
func ExampleOf() {
	pod, err := follower.Start(follower.Config{Parents: []string{"127.0.0.1:1"}, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		log.Fatal(err)
	}
	defer pod.Close()
	registry := prometheus.NewRegistry()
	registry.MustRegister(Of(pod))

	families, _ := registry.Gather()
	for _, f := range families {
		if name := f.GetName(); name == "rescind_ready" || name == "rescind_staleness_bound_seconds" {
			fmt.Println(name, f.Metric[0].Gauge.GetValue())
		}
	}
	// Output:
	// rescind_ready 0
	// rescind_staleness_bound_seconds +Inf
}

func TestNamesAreThoseOfANode(t *testing.T) {
	page, err := os.ReadFile("../../docs/reference/metrics.md")
	for _, m := range ofFollower {
		if !bytes.Contains(page, []byte("`rescind_"+m.Name+"`")) {
			t.Errorf("a node has no metric %s (%v)", m.Name, err)
		}
	}
}
