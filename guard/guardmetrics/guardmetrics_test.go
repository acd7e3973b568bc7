package guardmetrics_test

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"rescind/cluster"
	"rescind/follow/stream"
	"rescind/guard"
	"rescind/guard/followguard"
	"rescind/guard/guardmetrics"
	"rescind/internal/storage/durable"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/storetest"
)

// These tests have no database. Package e2e/alerts shows that the gauge follows a lease.

const (
	guaranteed = "rescind_next_request_guaranteed"
	checkWaits = "rescind_store_check_waits_total"
)

var clusterKey = []byte("T4nE8uY2oI6pA1sD5fG9hJ3kL7zX0cVb")

func settings(variables map[string]string) guard.Config {
	return guard.Config{
		Secret:   []byte("Jq8vN2xR7mK4tZ9cW3hB6yD1fL5sP0aG"),
		Lifetime: time.Hour,
		Logger:   slog.New(slog.DiscardHandler),
		Getenv:   func(name string) string { return variables[strings.TrimPrefix(name, "RESCIND_")] },
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// gauges returns the value of each metric's first series. A metric that is no gauge has the value 0.
func gauges(t *testing.T, c prometheus.Collector) map[string]float64 {
	t.Helper()
	registry := prometheus.NewPedanticRegistry()
	check(t, registry.Register(c))
	families, err := registry.Gather()
	check(t, err)

	values := map[string]float64{}
	for _, family := range families {
		values[family.GetName()] = family.Metric[0].GetGauge().GetValue()
	}
	return values
}

// wantNoGuarantee checks both collectors of g.
func wantNoGuarantee(t *testing.T, g *guard.Guard, others ...string) {
	t.Helper()
	for _, collector := range []prometheus.Collector{guardmetrics.OfFollower(g), guardmetrics.Of(g)} {
		values := gauges(t, collector)
		for _, name := range append(others, guaranteed, "rescind_checks_total") {
			if _, isExported := values[name]; !isExported {
				t.Errorf("%s is missing", name)
			}
		}
		if _, hasLeases := values[checkWaits]; hasLeases || values[guaranteed] != 0 {
			t.Errorf("%s is %v, and %s is exported: %v", guaranteed, values[guaranteed], checkWaits, hasLeases)
		}
	}
}

func TestFollowerOfAMemberWithADisk(t *testing.T) {
	drivers := cluster.Drivers{
		OpenDisk: func(cfg cluster.Config, _ durable.StoreKeys, _ *slog.Logger) (durable.Disk, error) {
			return storetest.OpenBlankDisk(cfg.DataDir)
		},
	}
	member, err := cluster.Open(t.Context(), cluster.Config{
		Drivers:     drivers,
		DataDir:     t.TempDir(),
		Key:         clusterKey,
		MaxLifetime: time.Hour,
		Followers:   &cluster.Followers{Listen: "127.0.0.1:0"},
		Logger:      slog.New(slog.DiscardHandler),
		EmptyUntil:  fixtures.EmptyUntil(),
	})
	check(t, err)
	defer member.Close()
	parent, err := guard.New(t.Context(), member, settings(nil))
	check(t, err)
	defer parent.Close()
	g, err := followguard.Open(t.Context(), settings(map[string]string{
		"CLUSTER_FOLLOW": member.FollowAddr(),
		"FOLLOW_KEY":     stream.DeriveKeys(clusterKey, "rescind").FollowerText(),
	}))
	check(t, err)
	defer g.Close()

	wantNoGuarantee(t, g, "rescind_ready", "rescind_revocations_pending")

	if _, isExported := gauges(t, guardmetrics.Of(parent))[guaranteed]; isExported {
		t.Errorf("a member without a database exports %s", guaranteed)
	}
	err = prometheus.NewRegistry().Register(guardmetrics.OfFollower(parent))
	if err == nil || !strings.Contains(err.Error(), "auto.Metrics") {
		t.Errorf("registering a member returns %v", err)
	}
}

func TestGuardWithoutParent(t *testing.T) {
	g, err := followguard.Open(t.Context(), settings(map[string]string{"CLUSTER_FOLLOW": "none"}))
	check(t, err)
	defer g.Close()
	wantNoGuarantee(t, g)
}
