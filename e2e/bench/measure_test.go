package bench

import (
	"encoding/json"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"rescind/cmd/node/e2e/internal/launch"
	"rescind/internal/testing/fixtures"
)

func TestMain(m *testing.M) { launch.Main(m, 1) }

// result is what a run has written to its files.
type result struct {
	Figures map[string]float64   `json:"figures"`
	Samples map[string][]float64 `json:"samples"`
	Blocks  []block              `json:"blocks"`
	Noise   []string             `json:"noise"`

	page string
}

type block struct {
	Table any `json:"table"`
}

// measure runs a command of bench, which must succeed. It skips the test if the command lacks a server.
func measure(t *testing.T, args ...string) (r result) {
	t.Helper()
	dir := t.TempDir()
	figures := filepath.Join(dir, "figures.json")
	page := filepath.Join(dir, "report.html")
	cmd := exec.Command(launch.Build(t, "bench", "rescind/bench"),
		slices.Concat(args, []string{"--json", figures, "--out", page})...)
	cmd.Dir = "../.." // Users run bench at the top of the repository, and some commands build programs there.

	got := launch.Try(t, cmd)
	switch {
	case got.Code == 0:
	case strings.Contains(got.Stderr, " is not installed"):
		t.Skip(got.Stderr)
	default:
		t.Fatalf("bench %s has ended with %d:\n%s", strings.Join(args, " "), got.Code, got.Output())
	}

	launch.Must(t, json.Unmarshal([]byte(fixtures.ReadText(t, figures)), &r))
	r.page = fixtures.ReadText(t, page)
	return r
}
