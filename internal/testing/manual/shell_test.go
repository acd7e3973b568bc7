//go:build unix

package manual_test

import (
	"bufio"
	"context"
	"io"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"
)

// blockTimeout allows for a first build on a busy machine.
const blockTimeout = 25 * time.Minute

// shell is an interactive shell without settings. Unlike a script, it expands history, and zsh knows no comments.
type shell struct {
	program    string
	noSettings string // This flag skips the start-up files.
	dir        string
}

// terminal is a shell into which a block of commands has been pasted.
type terminal struct {
	cmd    *exec.Cmd
	output *bufio.Reader // It has both streams, and ends when the last command has ended.
}

// paste opens a new terminal. Its shell exits after the block, or at the first command that fails.
func (s shell) paste(t *testing.T, block string) terminal {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), blockTimeout)
	t.Cleanup(cancel)

	cmd := exec.CommandContext(ctx, s.program, s.noSettings, "-i", "-e", "-o", "pipefail")
	cmd.Dir = s.dir
	cmd.Env = append(cmd.Environ(), "HISTFILE=")
	cmd.Stdin = strings.NewReader(block)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // The shell must not take over the developer's terminal.
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }

	output, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	cmd.Stderr = cmd.Stdout
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() }) // A test that has failed may not have waited.
	return terminal{cmd: cmd, output: bufio.NewReader(output)}
}

// expect pastes a block, which must succeed and print the lines of want in their order.
func (s shell) expect(t *testing.T, block, want string) {
	t.Helper()
	began := time.Now()
	printed, err := s.paste(t, block).wait()
	if err != nil || !hasInOrder(printed, want) {
		t.Fatalf("%s\nmust print %q, but ends with the error %v after:\n%s", block, want, err, printed)
	}
	t.Logf("%.0f s: %s", time.Since(began).Seconds(), block)
}

// hasInOrder reports whether printed has the lines of want. The shell's prompts may stand between them.
func hasInOrder(printed, want string) bool {
	for line := range strings.Lines(want) {
		_, rest, isFound := strings.Cut(printed, line)
		if !isFound {
			return false
		}
		printed = rest
	}
	return true
}

// await returns when the terminal has printed a line with want.
func (term terminal) await(t *testing.T, want string) {
	t.Helper()
	var printed string
	for !strings.Contains(printed, want) {
		line, err := term.output.ReadString('\n')
		printed += line
		if err != nil {
			t.Fatalf("the command has ended before it printed %q:\n%s", want, printed)
		}
	}
}

// pressCtrlC interrupts the running command, and waits for its end.
func (term terminal) pressCtrlC(t *testing.T) {
	t.Helper()
	if err := syscall.Kill(-term.cmd.Process.Pid, syscall.SIGINT); err != nil {
		t.Fatal(err)
	}
	printed, _ := term.wait() // "go run" exits with 1 after an interrupt.
	t.Logf("until Ctrl-C, the terminal has also printed:\n%s", printed)
}

func (term terminal) wait() (printed string, err error) {
	text, err := io.ReadAll(term.output)
	if err != nil {
		return "", err
	}
	return string(text), term.cmd.Wait()
}
