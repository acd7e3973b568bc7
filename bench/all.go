package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"rescind/bench/internal/fixture"
	"rescind/bench/internal/report"
)

// runAll runs the other commands, each in a process of its own, so that none inherits another's garbage, runtime
// settings or open connections.
func runAll(ctx context.Context, args []string, r *report.Result) error {
	fs := flag.NewFlagSet("all", flag.ContinueOnError)
	quick := fs.Bool("quick", false, "shorten the runs, to finish within five minutes")
	if err := r.Parse(fs, args); err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "rescind-bench-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	r.Title = "Everything"
	names, began := parts(*quick), time.Now()
	var failures error
	for i, name := range names {
		fmt.Fprintf(os.Stderr, "\nbench %s (%d of %d, after %v)\n\n",
			name, i+1, len(names), time.Since(began).Round(time.Second))
		var flags []string
		if *quick {
			flags = []string{"--quick"}
		}
		if name == "propagation" {
			flags = append(flags, "--rivals") // --quick alone would leave most tables out
		}
		if name == "verify" {
			flags = append(flags, "--active=0") // compare has measured the same curve
		}
		part, err := runPart(ctx, dir, name, flags)
		if err != nil {
			failures = errors.Join(failures, fmt.Errorf("bench %s: %w", name, err))
			r.Doubt(fmt.Sprintf("bench %s failed: %v", name, err))
		}
		if part != nil {
			r.Include(part)
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
	}
	fmt.Fprintf(os.Stderr, "\n%d of %d commands in %v\n",
		len(r.Parts), len(names), time.Since(began).Round(time.Second))
	return failures
}

// parts returns the names of the commands of which the page consists.
func parts(quick bool) (names []string) {
	for _, c := range commands() {
		if c.part == always || c.part == inFull && !quick {
			names = append(names, c.name)
		}
	}
	return names
}

// runPart runs one command. It returns the command's result even if that command has found a broken guarantee.
func runPart(ctx context.Context, dir, name string, flags []string) (*report.Result, error) {
	file := filepath.Join(dir, name+".json")
	cmd := fixture.SelfContext(ctx, append([]string{name, "--json", file}, flags...)...)
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	cmd.WaitDelay = 20 * time.Second
	failure := cmd.Run()
	part, err := report.Read(file)
	if err != nil {
		return nil, errors.Join(failure, err)
	}
	part.Command = strings.Join(append([]string{"bench", name}, flags...), " ")
	return part, failure
}

// runPage makes one page from files.
func runPage(_ context.Context, args []string, r *report.Result) error {
	fs := flag.NewFlagSet("page", flag.ContinueOnError)
	out := fs.String("out", "report.html", "write the page to this `file`")
	fs.Usage = func() {
		fmt.Fprintln(fs.Output(), "usage: bench page [--out report.html] one.json two.json ...")
		fs.PrintDefaults()
	}
	if err := fs.Parse(args); err != nil {
		return err
	}
	if fs.NArg() == 0 {
		return errors.New("name the --json files of the runs")
	}
	var results []*report.Result
	for _, path := range fs.Args() {
		part, err := report.Read(path)
		if err != nil {
			return err
		}
		results = append(results, part)
	}
	f, err := os.Create(*out)
	if err != nil {
		return err
	}
	return errors.Join(report.WriteHTML(f, results...), f.Close())
}
