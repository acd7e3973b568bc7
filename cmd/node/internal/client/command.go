// Package client has the commands that talk to a running node, such as status, revoke, check, watch and backup, and
// 'issuers suggest', which examines a token offline. revoke, suspend and reinstate can use a database in place of a
// node, through package visit.
//
// It also has what every command of the program shares: [Env], the exit codes, and the reading of tokens and secrets.
// Text from a node is sanitized before a command prints it, so that no claim or name can control the terminal.
package client

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// Exit codes are part of the contract. docs/reference/exit-codes.md is generated from these comments.
const (
	// The command succeeded. For `check`, the token is valid. For `status --check`, nothing needs attention.
	ExitOK = 0
	// The command failed or was refused. For `check`, the token is revoked or invalid. For `revoke --file`, at least
	// one line failed. For `status --check`, there is a warning. For `healthcheck`, the node is not ready.
	ExitRefused = 1
	// The command line or the settings are wrong, or a file that they name cannot be read.
	ExitUsage = 2
	// The node or the database cannot be reached, or the response was cut off.
	ExitUnreachable = 3
	// For `check`, the node cannot decide, because it is stale, not ready or has no key. For `status --check`, its state
	// is critical.
	ExitStale = 4
	// The revocation is in effect and continues to replicate, but fewer nodes confirmed it in time than `--ack`
	// requires. Or a follower that cannot reach a member has applied it, and holds it only in memory until it can.
	ExitUnconfirmed = 5
)

// Env is a command's operands and standard streams.
type Env struct {
	Args   []string // the operands of the command
	Stdin  io.Reader
	Stdout io.Writer // for data
	Stderr io.Writer // for messages
}

// ExitError is an error with an exit code.
type ExitError struct {
	Code int
	Err  error // nil if the command has already printed what went wrong
}

func (e *ExitError) Error() string {
	if e.Err == nil {
		return fmt.Sprintf("exit code %d", e.Code)
	}
	return e.Err.Error()
}

func (e *ExitError) Unwrap() error { return e.Err }

// Usage returns a formatted error with the code [ExitUsage].
func Usage(format string, args ...any) error {
	return &ExitError{ExitUsage, fmt.Errorf(format, args...)}
}

// Execute runs the command that the arguments of root select, prints its error, and returns the exit code. The
// error repeats none of args that may be a secret.
func Execute(ctx context.Context, root *cobra.Command, args ...string) int {
	root.SilenceErrors, root.SilenceUsage = true, true
	// The command may create directories, after which a secret would pass for a path. So find the secrets first.
	secrets := secretArguments(args)
	err := root.ExecuteContext(ctx)
	if err == nil {
		return ExitOK
	}
	exit := &ExitError{ExitUsage, err} // An error without a code is from cobra, which rejected the command line.
	errors.As(err, &exit)
	if exit.Err != nil {
		fmt.Fprintln(root.ErrOrStderr(), "rescind:", SanitizeLines(hideSecrets(exit.Err.Error(), secrets)))
	}
	return exit.Code
}

// Action adapts run to cobra. Every error that the result returns has an exit code, by default [ExitRefused]. An error
// without a code therefore means that cobra rejected the command line.
func Action(run func(context.Context, Env) error) func(*cobra.Command, []string) error {
	return func(c *cobra.Command, args []string) error {
		err := run(c.Context(), Env{args, c.InOrStdin(), c.OutOrStdout(), c.ErrOrStderr()})
		if exit := (*ExitError)(nil); err == nil || errors.As(err, &exit) {
			return err
		}
		return &ExitError{ExitRefused, err}
	}
}

// Flags returns the flags of c, and makes the help list them in the order of their declaration.
func Flags(c *cobra.Command) *pflag.FlagSet {
	c.Flags().SortFlags = false
	return c.Flags()
}

// operand returns the only operand, or "".
func operand(e Env) string {
	if len(e.Args) == 0 {
		return ""
	}
	return e.Args[0]
}

// NoOperands refuses operands, and adds advice on what to write instead. It does not repeat them, because one may be
// a token.
func NoOperands(advice string) cobra.PositionalArgs {
	return func(c *cobra.Command, args []string) error {
		if len(args) == 0 {
			return nil
		}
		if advice == "" {
			return Usage("%s takes only flags; run '%s --help' to see them", c.Name(), c.CommandPath())
		}
		return Usage("%s takes only flags; %s", c.Name(), advice)
	}
}

// onlyAddr is the operand rule of a command that needs nothing but a node.
var onlyAddr = NoOperands("name the node with --addr HOST:PORT")

// oneOperand requires exactly one operand, which what describes.
func oneOperand(what string) cobra.PositionalArgs {
	return func(c *cobra.Command, args []string) error {
		if len(args) != 1 || args[0] == "" {
			return Usage("%s: name %s", c.Name(), what)
		}
		return nil
	}
}
