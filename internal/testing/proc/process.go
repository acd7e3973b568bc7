// Package proc starts the servers that a test or benchmark needs, and always ends them by their process IDs.
package proc

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"

	_ "rescind/internal/testing/cleanenv" // No variable of the shell changes a test.
)

// Process is a program that runs, or ran. Safe for concurrent use.
type Process struct {
	name string
	cmd  *exec.Cmd
	out  *tail
	done chan struct{} // closed when it has ended
}

// Start starts cmd. Unless cmd has a Stdout, the last 4 KB of what it prints are kept for errors. On Linux, the
// program ends with this process at the latest.
func Start(name string, cmd *exec.Cmd) (*Process, error) {
	p := &Process{name: name, cmd: cmd, out: new(tail), done: make(chan struct{})}
	if cmd.Stdout == nil {
		cmd.Stdout = p.out
		cmd.Stderr = p.out
	}
	endWithParent(cmd)
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("start %s: %w", name, err)
	}
	go func() { // ends with the process
		_ = cmd.Wait() // how it ended does not matter
		close(p.done)
	}()
	return p, nil
}

// ID returns the process id.
func (p *Process) ID() int { return p.cmd.Process.Pid }

// Done is closed when the process has ended.
func (p *Process) Done() <-chan struct{} { return p.done }

// Output returns the end of what it printed.
func (p *Process) Output() string { return p.out.String() }

// Kill ends it without notice, as a crash would, and waits.
func (p *Process) Kill() {
	_ = p.cmd.Process.Kill() // it may have ended
	<-p.done
}

// Signal sends sig.
func (p *Process) Signal(sig syscall.Signal) error {
	if err := p.cmd.Process.Signal(sig); err != nil {
		return fmt.Errorf("send %v to %s: %w", sig, p.name, err)
	}
	return nil
}

// Stop asks it to end with sig, and ends it after grace.
func (p *Process) Stop(sig syscall.Signal, grace time.Duration) {
	_ = p.Continue() // it may be paused
	_ = p.cmd.Process.Signal(sig)
	timeout := time.NewTimer(grace)
	defer timeout.Stop()
	select {
	case <-p.done:
	case <-timeout.C:
		p.Kill()
	}
}

// Await polls until ok, for at most a time. It fails at once when the process
// ends; the error holds what it printed.
func (p *Process) Await(ctx context.Context, atMost time.Duration, ok func(context.Context) bool) error {
	ctx, cancel := context.WithTimeout(ctx, atMost)
	defer cancel()
	poll := time.NewTicker(10 * time.Millisecond)
	defer poll.Stop()
	for !ok(ctx) {
		select {
		case <-poll.C:
		case <-p.done:
			return fmt.Errorf("%s has ended with %v: %s", p.name, p.cmd.ProcessState, p.Output())
		case <-ctx.Done():
			return fmt.Errorf("%s is not there: %w: %s", p.name, ctx.Err(), p.Output())
		}
	}
	return nil
}

// Missing is an error that says what this machine lacks.
type Missing struct{ What string }

func (m *Missing) Error() string { return m.What }

// Find returns the path of a program, from PATH or a directory that matches one of the patterns. Where it is missing,
// and this process is root on a machine with apt-get, it installs the Debian package. The error is *Missing.
func Find(ctx context.Context, program, pkg string, patterns ...string) (string, error) {
	if path := Look(program, patterns); path != "" {
		return path, nil
	}
	apt, err := exec.LookPath("apt-get")
	if err != nil || os.Geteuid() != 0 {
		return "", &Missing{fmt.Sprintf("%s is not installed (Debian: apt-get install %s)", program, pkg)}
	}
	cmd := exec.CommandContext(ctx, apt, "install", "-y", "--no-install-recommends", pkg)
	cmd.Env = append(os.Environ(), "DEBIAN_FRONTEND=noninteractive", "RUNLEVEL=1") // starts no service
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", &Missing{
			fmt.Sprintf("%s is not installed, and apt-get install %s failed: %s", program, pkg, lastLine(out)),
		}
	}
	if path := Look(program, patterns); path != "" {
		return path, nil
	}
	return "", &Missing{fmt.Sprintf("%s has no %s", pkg, program)}
}

// Look returns the path of a program in the first directory that matches a pattern and has it, or on the PATH, or "".
func Look(program string, patterns []string) string {
	for _, p := range patterns {
		found, _ := filepath.Glob(filepath.Join(p, program)) // the patterns are ours
		if len(found) > 0 {
			return found[len(found)-1] // the newest version
		}
	}
	path, err := exec.LookPath(program)
	if err != nil {
		return ""
	}
	return path
}

func lastLine(out []byte) string {
	lines := strings.Split(strings.TrimSpace(string(out)), "\n")
	return lines[len(lines)-1]
}

// tail keeps the end of what is written.
type tail struct {
	mu  sync.Mutex
	buf []byte
}

const tailBytes = 4 << 10

func (t *tail) Write(b []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.buf = append(t.buf, b...)
	t.buf = bytes.Clone(t.buf[max(0, len(t.buf)-tailBytes):])
	return len(b), nil
}

func (t *tail) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return string(t.buf)
}
