package server

import (
	"os/exec"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"rescind/cmd/node/e2e/internal/launch"
)

// startDev runs 'rescind dev' until it has printed its guide.
func startDev(t *testing.T, args ...string) *launch.Process {
	t.Helper()
	cmd := exec.Command(launch.Rescind(t), append([]string{"dev", "--http", "127.0.0.1:0"}, args...)...)
	cmd.Env = append(cmd.Environ(), "TMPDIR="+t.TempDir()) // A killed process leaves its data behind.
	p := launch.Start(t, "rescind dev", cmd)
	awaitLog(p, "admin token")
	return p
}

// TestDev pastes the requests that 'rescind dev' prints into a shell.
func TestDev(t *testing.T) {
	t.Parallel()
	for _, tool := range []string{"bash", "curl"} {
		if _, err := exec.LookPath(tool); err != nil {
			t.Skipf("needs %s to paste the printed lines into", tool)
		}
	}
	p := startDev(t)
	requests := regexp.MustCompile(`(?m)^  .*curl .*\n`).FindAllString(p.Log(), -1)
	shell := launch.Try(t, exec.Command("bash", "-ec", strings.Join(requests, "")))
	if shell.Code != 0 || shell.Stdout != "200\n200\n200\n401\n401\n401\n" {
		t.Errorf("the requests %q print:\n%s", requests, shell.Output())
	}
	p.End(syscall.SIGINT)
	p.ExpectSuccess()
}
