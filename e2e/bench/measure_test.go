package bench

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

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
	Seconds float64              `json:"took_seconds"`

	Conclusion string `json:"conclusion"`

	page   string
	output string // The standard error comes first.
	code   int
	cpu    time.Duration
}

func (r result) lastLine() string {
	lines := strings.Split(strings.TrimSpace(r.output), "\n")
	return lines[len(lines)-1]
}

type block struct {
	Table any `json:"table"`
}

// measure runs a command of bench, which must succeed. It skips the test if the command lacks a server.
func measure(t *testing.T, args ...string) result {
	t.Helper()
	r := run(t, args...)
	if r.code != 0 {
		t.Fatalf("bench %s has ended with %d:\n%s", strings.Join(args, " "), r.code, r.output)
	}
	return r
}

// run is like measure, but the command may fail after it has written its figures.
func run(t *testing.T, args ...string) (r result) {
	t.Helper()
	dir := t.TempDir()
	cmd := benchCommand(t, dir, args...)

	got := launch.Try(t, cmd)
	if got.Code != 0 && strings.Contains(got.Stderr, " is not installed") {
		t.Skip(got.Stderr)
	}
	if _, err := os.Stat(filepath.Join(dir, figuresFile)); err != nil {
		t.Fatalf("bench %s has ended with %d, and without figures:\n%s", strings.Join(args, " "), got.Code, got.Output())
	}

	r.output = got.Stderr + got.Stdout
	r.code = got.Code
	r.cpu = cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	r.readFiles(t, dir)
	return r
}

const (
	figuresFile = "figures.json"
	pageFile    = "report.html"
)

// benchCommand returns a command of bench or of its lab that writes its files to dir.
func benchCommand(t *testing.T, dir string, args ...string) *exec.Cmd {
	files := []string{"--json", filepath.Join(dir, figuresFile), "--out", filepath.Join(dir, pageFile)}
	name, pkg := "lab", "rescind/bench/lab"
	if args[0] == "propagation" || args[0] == "load" {
		name, pkg = "bench", "rescind/bench"
	}
	cmd := exec.Command(launch.Build(t, name, pkg), slices.Concat(args, files)...)
	cmd.Dir = "../.." // Users run bench at the top of the repository, and some commands build programs there.
	return cmd
}

func (r *result) readFiles(t *testing.T, dir string) {
	t.Helper()
	launch.Must(t, json.Unmarshal([]byte(fixtures.ReadText(t, filepath.Join(dir, figuresFile))), r))
	r.page = fixtures.ReadText(t, filepath.Join(dir, pageFile))
}
