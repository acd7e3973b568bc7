package sqlguard

// The tests that need a database are in e2e/sqlstore, whose module has the drivers.

import (
	"strings"
	"testing"
	"time"

	"rescind/guard"
)

func TestOpenNeedsADatabase(t *testing.T) {
	_, err := Open(t.Context(), guard.Config{Secret: []byte("q7Vn2xLp9ZcR4tYw8KdHs3BmJf6GaE1u"), Lifetime: time.Hour})
	if err == nil || !strings.Contains(err.Error(), "guard.Config.DB is nil") {
		t.Errorf("Open without a database: %v", err)
	}
}

func TestOneWarningNamesTheOtherVariables(t *testing.T) {
	s, err := readSettings([]string{
		"RESCIND_CLUSTER_KEY=" + strings.Repeat("ab", 32),
		"RESCIND_GOSSIP_OFF=anything",
		"RESCIND_NATS_URL=nats://user:hunter2@nats.example",
		"RESCIND_CLUSTR_NAME=misspelt",
		"RESCIND_DATA_DIR=",
		"RESCIND_SERVICE_HOST=10.0.0.1", // Kubernetes sets this variable.
		"HOME=/home/app",
	})
	if err != nil || len(s.warnings) != 1 {
		t.Fatalf("got the error %v and the warnings %q", err, s.warnings)
	}
	warning := s.warnings[0]
	namesBoth := strings.Contains(warning, "ignores RESCIND_CLUSTR_NAME, RESCIND_NATS_URL;")
	if !namesBoth || strings.Contains(warning, "hunter2") {
		t.Error(warning)
	}
}
