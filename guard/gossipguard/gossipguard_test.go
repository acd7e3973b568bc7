package gossipguard_test

// The tests of package auto run for this package too, and those that need a database are in e2e/sqlstore. The tests
// here link what an application links, and in particular not package cluster.

import (
	"database/sql"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"rescind/guard"
	"rescind/guard/gossipguard"
	"rescind/guard/guardmetrics"
)

func configWith(variables map[string]string) guard.Config {
	return guard.Config{
		Secret:   []byte("Jq8vN2xR7mK4tZ9cW3hB6yD1fL5sP0aG"),
		Lifetime: time.Hour,
		Logger:   slog.New(slog.DiscardHandler),
		Getenv:   func(name string) string { return variables[name] },
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestAVariableThatNeedsAutoNamesThatImport(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	for name, value := range map[string]string{
		"RESCIND_ADMIN_ADDR":       "127.0.0.1:0",
		"RESCIND_ADMIN_TOKEN_FILE": dir,
		"RESCIND_DATA_DIR":         dir,
		"RESCIND_STORE_KIND":       "jetstream",
		"RESCIND_STORE_STREAM":     "log",
		"RESCIND_CLUSTER_FOLLOW":   "127.0.0.1:1",
		"RESCIND_FOLLOW_KEY_FILE":  dir,
	} {
		for _, db := range []*sql.DB{nil, new(sql.DB)} {
			cfg := configWith(map[string]string{name: value})
			cfg.DB = db
			_, err := gossipguard.Open(t.Context(), cfg)
			for _, want := range []string{"gossipguard: 1 problem", name, "rescind/guard/auto"} {
				if err == nil || !strings.Contains(err.Error(), want) {
					t.Errorf("%s, with a database %v: the error does not say %q: %v", name, db != nil, want, err)
				}
			}
		}
	}
	if _, err := os.Stat(dir); err == nil {
		t.Error("a refused setting has created a data directory")
	}
}

func TestFirstErrorNamesAllThatALaptopNeeds(t *testing.T) {
	withDir := map[string]string{"RESCIND_DATA_DIR": filepath.Join(t.TempDir(), "data")}
	for name, c := range map[string]struct {
		variables map[string]string
		db        *sql.DB
	}{
		"nothing":                    {},
		"a directory":                {variables: withDir},
		"a directory and a database": {variables: withDir, db: new(sql.DB)},
	} {
		cfg := configWith(c.variables)
		cfg.DB = c.db
		_, err := gossipguard.Open(t.Context(), cfg)
		for _, want := range []string{"RESCIND_DATA_DIR", "RESCIND_CLUSTER_ALONE=true", "rescind/guard/auto"} {
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("with %s, the error does not say %q: %v", name, want, err)
			}
		}
	}
}

func TestStrictOneTimeTokensInMemoryNeedAuto(t *testing.T) {
	_, err := gossipguard.Open(t.Context(), configWith(map[string]string{"RESCIND_ONE_TIME_STRICT": "true"}))
	if err == nil || !strings.Contains(err.Error(), "rescind/guard/auto") {
		t.Errorf("Open returned %v", err)
	}
}

func TestMetricsHaveTheNamesThatTheAlertsUse(t *testing.T) {
	g, err := gossipguard.Open(t.Context(), configWith(map[string]string{"RESCIND_CLUSTER_ALONE": "true"}))
	check(t, err)
	defer g.Close()

	registry := prometheus.NewPedanticRegistry()
	check(t, registry.Register(guardmetrics.Of(g)))
	families, err := registry.Gather()
	check(t, err)
	isExported := map[string]bool{}
	for _, family := range families {
		isExported[family.GetName()] = true
	}
	for _, name := range []string{"rescind_ready", "rescind_staleness_bound_seconds", "rescind_checks_total"} {
		if !isExported[name] {
			t.Errorf("%s is missing", name)
		}
	}
}
