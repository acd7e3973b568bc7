package main

import (
	"context"
	"errors"
	"flag"
	"fmt"

	"rescind/bench/internal/report"
)

// runPublish saves the file of a run for the manual.
func runPublish(_ context.Context, args []string, _ *report.Result) error {
	fs := flag.NewFlagSet("publish", flag.ContinueOnError)
	fs.Usage = func() {
		fmt.Fprintln(fs.Output(), "usage: bench/lab publish run.json TARGET")
		fmt.Fprintln(fs.Output(), "A TARGET named *.json gets the figures, and one named *.txt gets the printed text.")
	}
	if err := fs.Parse(args); err != nil {
		return err
	}
	if fs.NArg() != 2 {
		return errors.New("give two files: the --json file of a run, and the target")
	}

	run, err := report.Read(fs.Arg(0))
	if err != nil {
		return err
	}
	return report.Publish(run, fs.Arg(1))
}
