// Package cli runs the commands of the programs bench and bench/lab.
package cli

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"runtime"
	"strings"
	"syscall"

	"rescind/bench/internal/report"
)

// Program is a list of commands.
type Program struct {
	Name     string // the program's directory in the repository
	Start    string // the command line that runs the program from the top of the repository
	Commands []Command
	Epilogue string // This text follows the list of commands.
}

// Command is a subcommand of a program.
type Command struct {
	Name  string
	About string // one line; empty for a command that only others start

	// Run fills the result, and prints only its progress. If a guarantee is broken, Run goes on measuring, and then
	// returns an error from [report.Violationf].
	Run func(ctx context.Context, args []string, r *report.Result) error

	// ReadsProc is set if the command takes some of its figures from /proc.
	ReadsProc bool
}

// Main runs the command that the process's arguments name, and exits if that fails.
func (p Program) Main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	switch err := p.Run(ctx, os.Args[1:]); {
	case errors.Is(err, errNoCommand):
		os.Exit(2)
	case err != nil:
		os.Exit(1)
	}
}

var errNoCommand = errors.New("there is no such command")

// Run runs the command that the arguments begin with, or else lists the commands. It has printed any error that it
// returns.
func (p Program) Run(ctx context.Context, args []string) error {
	for _, c := range p.Commands {
		if len(args) > 0 && c.Name == args[0] {
			return p.measure(ctx, c, args[1:])
		}
	}
	p.usage()
	return errNoCommand
}

func (p Program) usage() {
	fmt.Fprintf(os.Stderr, "usage: %s COMMAND [flags]; COMMAND -h shows the flags\n\n", p.Start)
	for _, c := range p.Commands {
		if c.About != "" {
			fmt.Fprintf(os.Stderr, "  %-12s %s\n", c.Name, c.About)
		}
	}
	fmt.Fprint(os.Stderr, p.Epilogue)
}

// measure runs the command, prints its result and writes the files that its flags name. It does so even if a guarantee
// was broken, so that the page shows what happened.
func (p Program) measure(ctx context.Context, c Command, args []string) error {
	r := report.New(c.Name)
	r.Program = p.Name
	r.Command = strings.Join(append([]string{p.Name, c.Name}, args...), " ")
	if c.About != "" {
		r.Title = strings.ToUpper(c.About[:1]) + c.About[1:]
	}
	if warning := c.warningOn(runtime.GOOS); warning != "" {
		r.Doubt(warning)
	}

	err := c.Run(ctx, args, r)
	if errors.Is(err, flag.ErrHelp) {
		return nil
	}
	r.RecordOutcome(errors.Join(err, ctx.Err()))
	if len(r.Figures) > 0 {
		err = errors.Join(err, r.Output.Write(r))
	}
	if err != nil && ctx.Err() != nil && !errors.Is(err, report.ErrInterrupted) {
		err = report.ErrInterrupted
	}

	if err != nil && r.Conclusion != "" {
		err = r.Fail(err) // A file may have failed after a good verdict.
	}

	var text, complaint string
	if len(r.Figures) > 0 {
		text = r.Text()
	}
	if err != nil {
		complaint = fmt.Sprintf("%s %s: %v\n", p.Name, c.Name, err)
	}
	if r.Conclusion != "" { // The conclusion is the last line, also where both outputs meet.
		fmt.Fprint(os.Stderr, complaint)
		fmt.Print(text)
	} else {
		fmt.Print(text)
		fmt.Fprint(os.Stderr, complaint)
	}
	return err
}

// warningOn returns what the command cannot measure on an operating system, or "".
func (c Command) warningOn(system string) string {
	if system == "linux" || !c.ReadsProc {
		return ""
	}
	return fmt.Sprintf("The command %s needs Linux to measure processor time and memory. On %s, a 0 among those "+
		"figures means unknown.", c.Name, system)
}
