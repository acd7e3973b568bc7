// Command node runs Rescind: one node, a whole cluster for trying it out, or a
// client of a running node. The binary and the image are called rescind.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"runtime/debug"
	"syscall"
)

// version is set by the linker: -ldflags "-X main.version=v1.2.3".
var version = ""

// Exit codes are part of the contract. docs/reference/exit-codes.md is generated from these comments.
const (
	// The command succeeded. For `check`, the token is valid. For `status --check`, nothing needs attention.
	exitOK = 0
	// The command failed or was refused. For `check`, the token is revoked or invalid. For `revoke --file`, at least
	// one line failed. For `status --check`, there is a warning. For `healthcheck`, the node is not ready.
	exitRefused = 1
	// The command line or the settings are wrong, or a file that they name cannot be read.
	exitUsage = 2
	// The node cannot be reached, or its response was cut off.
	exitUnreachable = 3
	// For `check`, the node cannot decide, because it is stale or not ready. For `status --check`, its state is critical.
	exitStale = 4
	// The revocation is in effect and continues to replicate, but fewer nodes confirmed it in time than `--ack`
	// requires. Or a follower that cannot reach a member has applied it, and holds it only in memory until it can.
	exitUnconfirmed = 5
)

// env is what a command may touch of the outside world.
type env struct {
	args   []string // of run: all of them; of a command: its operands
	stdin  io.Reader
	stdout io.Writer // data
	stderr io.Writer // messages
}

// exitError carries an exit code; a nil err has been reported already.
type exitError struct {
	code int
	err  error
}

func (e *exitError) Error() string {
	if e.err == nil {
		return fmt.Sprintf("exit code %d", e.code)
	}
	return e.err.Error()
}

func (e *exitError) Unwrap() error { return e.err }

func usage(format string, args ...any) error {
	return &exitError{exitUsage, fmt.Errorf(format, args...)}
}

func main() {
	// The first signal ends the context; the second ends the process at once,
	// because stop restores the default behaviour.
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop)
	os.Exit(run(ctx, env{os.Args[1:], os.Stdin, os.Stdout, os.Stderr}))
}

// run runs the command that e.args names and returns the exit code.
func run(ctx context.Context, e env) int {
	root := commands()
	root.SetArgs(respell(root, e.args))
	root.SetIn(e.stdin)
	root.SetOut(e.stdout)
	root.SetErr(e.stderr)
	err := root.ExecuteContext(ctx)
	if err == nil {
		return exitOK
	}
	exit := &exitError{exitUsage, err} // unless a command says otherwise, it did not begin
	errors.As(err, &exit)
	if exit.err != nil {
		fmt.Fprintln(e.stderr, "rescind:", legibleLines(exit.err.Error()))
	}
	return exit.code
}

// buildVersion returns the stamped version, or what the Go toolchain recorded.
func buildVersion() string {
	if version != "" {
		return version
	}
	if info, ok := debug.ReadBuildInfo(); ok && info.Main.Version != "" {
		return info.Main.Version
	}
	return "(devel)"
}
