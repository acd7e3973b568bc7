//go:build unix

package manual_test

import (
	"context"
	"flag"
	"fmt"
	"net"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"rescind/internal/testing/sqltest"
)

var runTutorials = flag.Bool("tutorials", false, "run the tutorials, which need their tools and their fixed ports")

var (
	saveAs       = regexp.MustCompile("Save this as\\s`([^`]+)`:\\s+$")
	tutorialPort = regexp.MustCompile(`\b(700\d|7947|8000|808\d|900\d)\b`)
)

// tutorials lists the pages that a reader pastes, under the names that ".ci/step tutorials" takes.
var tutorials = []struct{ name, page string }{
	{name: "any-language", page: "docs/server/tutorial.md"},
	{name: "compose", page: "docs/library/compose.md"},
	{name: "go", page: "docs/library/tutorial.md"},
	{name: "nginx", page: "docs/server/nginx.md"},
}

// step is something that the reader pastes. If the page shows its output, that is in want.
type step struct{ commands, want string }

// TestTutorials pastes each tutorial into a shell, unchanged. A block of "sh" is run, and a block of "text" is the
// output of the block before it, where "..." stands for any part of a line. A block of "bash" is an optional way to get
// a prerequisite, and is not run. Every other block is a file to be saved. The last block cleans up, so it runs after a
// failure as well.
func TestTutorials(t *testing.T) {
	t.Cleanup(sqltest.StopShared)
	for _, tutorial := range tutorials {
		t.Run(tutorial.name, func(t *testing.T) {
			text := read(t, tutorial.page)
			if *runTutorials && strings.Contains(text, "Set `DATABASE_URL`") {
				t.Setenv("DATABASE_URL", sqltest.New(t, sqltest.Postgres).URL())
			}
			tryOut(t, tutorialPort.FindAllString(text, -1), stepsOf(t, text))
		})
	}
}

// tryOut runs the steps, which listen on the given ports, and compares their output with what the page shows.
func tryOut(t *testing.T, ports []string, steps []step) {
	t.Helper()
	if !*runTutorials {
		t.Skip("run .ci/step tutorials")
	}
	for _, port := range ports {
		l, err := net.Listen("tcp", "127.0.0.1:"+port)
		if err != nil {
			t.Skipf("the page needs port %s: %v", port, err)
		}
		l.Close()
	}
	for i, got := range paste(t, steps) {
		if s := steps[i]; s.want != "" && !matches(got, s.want) {
			t.Errorf("%s\nprinted\n%s\nbut the page shows\n%s", s.commands, got, s.want)
		}
	}
}

func stepsOf(t *testing.T, text string) (steps []step) {
	t.Helper()
	for _, at := range codeBlock.FindAllStringSubmatchIndex(text, -1) {
		language, content := text[at[2]:at[3]], text[at[4]:at[5]]
		switch file := saveAs.FindStringSubmatch(text[:at[0]]); {
		case file != nil:
			steps = append(steps, step{commands: fmt.Sprintf("cat >%s <<'SAVED'\n%sSAVED\n", file[1], content)})
		case language == "sh":
			steps = append(steps, step{commands: content})
		case language == "bash":
		case language == "text" && len(steps) > 0:
			steps[len(steps)-1].want = content
		default:
			t.Fatalf("this block is not commands, their output or a file to save:\n%s", content)
		}
	}
	if len(steps) < 2 {
		t.Fatal("a tutorial needs commands, and a last block that cleans up")
	}
	return steps
}

// paste runs the steps in one shell, and returns what each has printed.
func paste(t *testing.T, steps []step) []string {
	t.Helper()
	const separator = "--- end of the block ---"
	last := len(steps) - 1
	script := "clean_up() {\n" + steps[last].commands + "}\ntrap clean_up EXIT\n"
	for _, s := range steps[:last] {
		script += s.commands + "echo '" + separator + "'\n"
	}
	script += "trap - EXIT\nclean_up\nwait\n" // the next tutorial needs the ports

	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Minute)
	defer cancel()
	shell := exec.CommandContext(ctx, "bash", "-e", "-o", "pipefail", "-c", script)
	var stdout, stderr strings.Builder
	shell.Dir, shell.Env = root, append(os.Environ(), "TMPDIR="+t.TempDir())
	shell.Stdout, shell.Stderr = &stdout, &stderr
	shell.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	shell.Cancel = func() error { return syscall.Kill(-shell.Process.Pid, syscall.SIGTERM) }
	shell.WaitDelay = 30 * time.Second
	if err := shell.Start(); err != nil {
		t.Fatal(err)
	}
	err := shell.Wait()
	printed := strings.Split(stdout.String(), separator+"\n")
	if err != nil {
		_ = syscall.Kill(-shell.Process.Pid, syscall.SIGKILL) // fails if no server is left
		t.Fatalf("%s\nfailed: %v\n%s\n%s", steps[len(printed)-1].commands, err, &stdout, &stderr)
	}
	used := shell.ProcessState.UserTime() + shell.ProcessState.SystemTime()
	t.Logf("%d blocks took %.0f s of processor time", len(steps), used.Seconds())
	return printed
}

// matches compares output with what a page shows. It ignores white space at the ends of lines.
func matches(got, want string) bool {
	pattern := strings.NewReplacer(`\.\.\.`, ".*", "\n", `\s*\n`).Replace(regexp.QuoteMeta(strings.TrimSpace(want)))
	return regexp.MustCompile("^" + pattern + "$").MatchString(strings.TrimSpace(got))
}
