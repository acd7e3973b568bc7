package main

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"

	"rescind/internal/problem"
)

// progressEvery is after how many lines a person is told how far it has got.
const progressEvery = 10_000

// revokeFile sends the lines of a file, and prints the answers: as JSON all of
// them, else those of lines that failed, and how many did not.
func (c *client) revokeFile(ctx context.Context, e env, path string, query url.Values) error {
	in, bar := e.stdin, (*bar)(nil)
	if path != "-" {
		f, err := os.Open(path)
		if err != nil {
			return usage("--file: %v", err)
		}
		defer f.Close()
		bar = newBar(e.stderr, f)
		in = bar.reading(f)
	}
	defer bar.end()
	answers, err := c.stream(ctx, http.MethodPost, "/v1/revocations/bulk?"+query.Encode(), io.NopCloser(in),
		"application/x-ndjson")
	if err != nil {
		return err
	}
	defer answers.Close()
	return c.printResults(e, answers, bar)
}

// maxRepeatedWarnings is how often the same warning is printed for one file. One mistake often
// affects every line, and must not hide another.
const maxRepeatedWarnings = 5

// bulkWarnings prints the warnings of a file's lines.
type bulkWarnings struct {
	lines int            // that got a warning
	times map[string]int // how often each warning was given
}

func (b *bulkWarnings) print(to io.Writer, line int, warnings []string) {
	if len(warnings) == 0 {
		return
	}
	if b.lines++; b.times == nil {
		b.times = make(map[string]int)
	}
	for _, warning := range warnings {
		switch b.times[warning]++; {
		case b.times[warning] <= maxRepeatedWarnings:
			fmt.Fprintf(to, "warning: line %d: %s\n", line, warning)
		case b.times[warning] == maxRepeatedWarnings+1:
			fmt.Fprintf(to, "warning: line %d and possibly later lines (--json prints all): %s\n", line, warning)
		}
	}
}

// printResults returns an error unless the answer is complete and no line failed.
func (c *client) printResults(e env, answers io.Reader, bar *bar) error {
	lines, unconfirmed, pending := bufio.NewScanner(answers), 0, 0
	var warnings bulkWarnings
	for lines.Scan() {
		var v struct {
			Line, Status, Lines, Accepted, Failed int
			Done                                  bool
			Problem                               struct{ Type, Title, Detail string }
			Warnings                              []string
		}
		if err := decodeAnswer(lines.Bytes(), &v); err != nil {
			return errors.New("cannot parse the node's response")
		}
		if c.json {
			fmt.Fprintf(e.stdout, "%s\n", legibleJSON(lines.Bytes()))
		}
		warnings.print(e.stderr, v.Line, v.Warnings)
		if v.Status == http.StatusAccepted {
			unconfirmed++
		} else if v.Problem.Type == problem.Pending.Type() {
			pending++
		}
		switch {
		case v.Line == 0:
			v.Failed -= pending
			fmt.Fprintf(e.stderr, "%d lines, %d revoked, %d failed", v.Lines, v.Accepted, v.Failed)
			if pending > 0 {
				fmt.Fprintf(e.stderr, ", %d pending", pending)
			}
			if warnings.lines > 0 {
				fmt.Fprintf(e.stderr, ", %d with warnings", warnings.lines)
			}
			fmt.Fprintln(e.stderr)
			switch {
			case !v.Done || v.Failed > 0:
				return fmt.Errorf("%d lines failed", v.Failed)
			case pending > 0:
				return &exitError{exitUnconfirmed, fmt.Errorf("no member has confirmed %d of the revocations; they are lost "+
					"if the follower stops before it reaches a member. Send the file again; that is safe", pending)}
			case unconfirmed > 0:
				return &exitError{
					exitUnconfirmed,
					fmt.Errorf("too few nodes confirmed %d of the revocations in time; they are in effect and continue to "+
						"replicate", unconfirmed),
				}
			}
			return nil
		case v.Status >= 300 && !c.json:
			fmt.Fprintf(e.stdout, "line %d: %s\n", v.Line, cmp.Or(v.Problem.Detail, v.Problem.Title))
		case bar == nil && v.Line%progressEvery == 0:
			fmt.Fprintf(e.stderr, "%d lines\n", v.Line)
		}
	}
	return &exitError{
		exitUnreachable, fmt.Errorf("the node's response was cut off; it is safe to send the file again: %w",
			cmp.Or(lines.Err(), io.ErrUnexpectedEOF)),
	}
}
