package server

import (
	"encoding/json"
	"os/exec"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"rescind/cmd/node/e2e/internal/launch"
)

// startDev runs 'rescind dev' until it has printed its guide.
func startDev(t *testing.T) *launch.Process {
	t.Helper()
	cmd := exec.Command(launch.Rescind(t), "dev", "--http", "127.0.0.1:0")
	cmd.Env = append(cmd.Environ(), "TMPDIR="+t.TempDir()) // A killed process leaves its data behind.
	p := launch.Start(t, "rescind dev", cmd)
	awaitLog(p, "/v1/cluster")
	return p
}

// TestDev pastes what 'rescind dev' prints into a shell.
func TestDev(t *testing.T) {
	t.Parallel()
	for _, tool := range []string{"bash", "curl"} {
		if _, err := exec.LookPath(tool); err != nil {
			t.Skipf("needs %s to paste the printed lines into", tool)
		}
	}
	p := startDev(t)
	notPasted := regexp.MustCompile(`^  (node\d|export )`)
	var script strings.Builder
	for line := range strings.Lines(p.Log()) {
		if strings.HasPrefix(line, "  ") && !notPasted.MatchString(line) {
			script.WriteString("echo; echo '#'; " + line)
		}
	}
	shell := launch.Try(t, exec.Command("bash", "-c", script.String()))
	if shell.Code != 0 {
		t.Fatal(shell.Output())
	}

	steps := strings.Split(shell.Stdout, "\n#\n")
	codes := regexp.MustCompile(`(?m)^\d{3}$`)
	for i, want := range map[int]string{5: "200 200 200 200 200 200", 7: "401 401 401 200 200 200", 9: "401 401 401"} {
		if got := strings.Join(codes.FindAllString(steps[i], -1), " "); got != want {
			t.Errorf("step %d answers %q, want %q\n%s", i, got, want, shell.Output())
		}
	}
	var receipt struct {
		Window float64 `json:"window_ms"`
	}
	if err := json.Unmarshal([]byte(steps[6]), &receipt); err != nil || receipt.Window <= 0 {
		t.Errorf("the logout answers %s (%v)", steps[6], err)
	}
	p.End(syscall.SIGINT)
	p.ExpectSuccess()
}
