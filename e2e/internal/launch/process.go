// Package launch builds and starts the programs of the system tests. A process belongs to the test that has started
// it: the test's end kills the process, and a failed test prints the end of its log, unless the test had already ended
// the process.
package launch

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/proc"
)

// shownOnFailure is the number of bytes that a failed test prints of each log.
const shownOnFailure = 4000

// Process is one run of a program. Any goroutine may call its methods, except for Await.
type Process struct {
	t       testing.TB
	name    string
	cmd     *exec.Cmd
	running *proc.Process
	logFile string

	isEnding atomic.Bool
	isFrozen atomic.Bool
}

// Start starts cmd, and does not wait for it. Both outputs of the process go to its log, which "go test -artifacts"
// keeps.
func Start(t testing.TB, name string, cmd *exec.Cmd) *Process {
	t.Helper()
	program, _, _ := strings.Cut(name, " ") // A whole command line can be too long for a file's name.
	log, err := os.CreateTemp(t.ArtifactDir(), filepath.Base(program)+".*.log")
	Must(t, err)
	defer log.Close()

	p := &Process{t: t, name: name, cmd: cmd, logFile: log.Name()}
	cmd.Stdout = log
	cmd.Stderr = log
	p.running, err = proc.Start(name, cmd)
	Must(t, err)

	t.Cleanup(func() {
		if t.Failed() && !p.IsEnding() {
			t.Logf("the end of the log of %s:\n%s", name, p.endOfLog())
		}
		p.Kill()
	})
	return p
}

// Run runs cmd to its end, and returns its standard output. The test stops unless cmd succeeds.
func Run(t testing.TB, cmd *exec.Cmd) string {
	t.Helper()
	result := Try(t, cmd)
	if result.Code != 0 {
		t.Fatalf("%v: %v\n%s", cmd, cmd.ProcessState, result.Output())
	}
	return strings.TrimSpace(result.Stdout)
}

// Result is how a program has ended, and what it has printed.
type Result struct {
	Code           int
	Stdout, Stderr string
}

// Output returns the standard output, followed by the standard error.
func (r Result) Output() string { return r.Stdout + r.Stderr }

// Try is like Run, for a program that may fail. The test stops only if cmd cannot start.
func Try(t testing.TB, cmd *exec.Cmd) Result {
	t.Helper()
	var stdout, stderr strings.Builder
	cmd.Stdout = &stdout
	cmd.Stderr = &stderr
	if err := cmd.Run(); cmd.ProcessState == nil {
		t.Fatalf("%v: %v", cmd, err)
	}
	return Result{Code: cmd.ProcessState.ExitCode(), Stdout: stdout.String(), Stderr: stderr.String()}
}

// Must stops the test if err is not nil.
func Must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// FreeAddr returns a loopback address that no other test gets, also in another test binary.
func FreeAddr(t testing.TB) string {
	t.Helper()
	addr, err := proc.FreeAddr()
	Must(t, err)
	return addr
}

func (p *Process) String() string { return p.name }

// ID returns the process ID.
func (p *Process) ID() int { return p.running.ID() }

// Log returns all that the process has printed.
func (p *Process) Log() string {
	text, err := os.ReadFile(p.logFile)
	if err != nil {
		p.t.Error(err)
	}
	return string(text)
}

func (p *Process) endOfLog() string {
	log := p.Log()
	return log[max(0, len(log)-shownOnFailure):]
}

// Logged returns the lines of the log that contain all parts.
func (p *Process) Logged(parts ...string) (lines []string) {
	for line := range strings.Lines(p.Log()) {
		isMissing := func(part string) bool { return !strings.Contains(line, part) }
		if !slices.ContainsFunc(parts, isMissing) {
			lines = append(lines, line)
		}
	}
	return lines
}

// Await polls until holds returns true. The test stops if the process exits first.
func (p *Process) Await(what string, holds func() bool) {
	p.t.Helper()
	err := p.running.Await(p.t.Context(), fixtures.Patience, func(context.Context) bool { return holds() })
	if err != nil {
		p.t.Fatalf("wait until %s: %v\n%s", what, err, p.endOfLog())
	}
}

// Done is closed when the process has exited.
func (p *Process) Done() <-chan struct{} { return p.running.Done() }

// HasExited reports whether the process has exited.
func (p *Process) HasExited() bool {
	select {
	case <-p.Done():
		return true
	default:
		return false
	}
}

// Wait waits until the process has exited, and returns its state. If the process outlasts fixtures.Patience, Wait
// fails the test and kills it.
func (p *Process) Wait() *os.ProcessState {
	if !fixtures.Poll(p.HasExited) {
		p.t.Errorf("%v does not exit:\n%s", p, p.endOfLog())
		p.Kill()
	}
	return p.cmd.ProcessState
}

// Signal sends a signal that the process is to survive, such as SIGHUP.
func (p *Process) Signal(signal syscall.Signal) {
	if err := p.running.Signal(signal); err != nil {
		p.t.Error(err)
	}
}

// End sends a signal that ends the process, and does not wait.
func (p *Process) End(signal syscall.Signal) {
	p.isEnding.Store(true)
	_ = p.running.Signal(signal) // The process may have exited.
	_ = p.running.Signal(thawSignal)
	p.isFrozen.Store(false)
}

// IsEnding reports whether the test has begun to end the process. Requests to such a process may fail.
func (p *Process) IsEnding() bool { return p.isEnding.Load() }

// Stop sends SIGTERM, and fails the test unless the process exits with 0.
func (p *Process) Stop() {
	p.End(syscall.SIGTERM)
	p.ExpectSuccess()
}

// ExpectSuccess waits for the process, and fails the test unless it exits with 0.
func (p *Process) ExpectSuccess() {
	if state := p.Wait(); !state.Success() {
		p.t.Errorf("%v has ended with %v:\n%s", p, state, p.endOfLog())
	}
}

// Kill crashes the process, and waits until it has exited.
func (p *Process) Kill() { Kill(p) }

// Kill crashes the processes. None of them lives long enough to notice the death of another.
func Kill(processes ...*Process) {
	for _, p := range processes {
		p.End(syscall.SIGKILL)
	}
	for _, p := range processes {
		<-p.Done()
	}
}

// Freeze takes all processor time from the process, as a suspended machine does.
func (p *Process) Freeze() {
	p.isFrozen.Store(true)
	p.Signal(freezeSignal)
}

// Thaw ends a freeze. It does nothing to a process that runs or has exited.
func (p *Process) Thaw() {
	if p.isFrozen.Swap(false) {
		p.Signal(thawSignal)
	}
}

// IsFrozen reports whether the process is frozen. Thaw and End end a freeze.
func (p *Process) IsFrozen() bool { return p.isFrozen.Load() }
