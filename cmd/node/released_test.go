package main

import (
	"context"
	"io"
	"slices"
	"strconv"
	"strings"
	"testing"

	"rescind/cmd/node/internal/client"
	"rescind/internal/testing/releases"
)

// thisProgram runs the command of this source tree, in the test's process.
func thisProgram(ctx context.Context, out io.Writer, args ...string) int {
	return run(ctx, args, strings.NewReader(""), out, out)
}

// TestReleasedNamesStillWork checks that this source tree offers every name of the last release.
func TestReleasedNamesStillWork(t *testing.T) {
	t.Parallel()
	today := newSurface(t, "../..", thisProgram)
	today.listDeclared(".")
	for _, name := range releases.Names(t, releasedNames) {
		if !today.offers(name) {
			t.Errorf("%q is gone; keep it, or give an upgrade step and delete its line in %s", name, releasedNames)
		}
	}
}

// offers reports whether an entry of a released list still works. It tries commands, flags, values and keys.
func (s *surface) offers(entry string) bool {
	kind, rest, _ := strings.Cut(entry, " ")
	words := strings.Fields(rest)
	switch kind {
	case "command":
		_, unknown, err := commands().Find(words)
		return err == nil && len(unknown) == 0
	case "flag":
		if at := slices.IndexFunc(words, func(w string) bool { return w[0] == '-' }); at < len(words)-1 {
			words[at+1] = map[string]string{"duration": "1s", "int": "1", "string": "x", "value": "x"}[words[at+1]]
		}
		return s.program(s.t.Context(), io.Discard, append(words, "--help")...) == client.ExitOK
	case "value":
		// A known value may still need other settings, so compare with the refusal of an unknown one.
		check := func(value string) string { return s.output("config", "check", "--"+words[0], value) }
		return check(words[1]) != strings.ReplaceAll(check("?"), `"?"`, strconv.Quote(words[1]))
	case "key":
		return s.takesEntryKey(words[0], words[1]) && !s.takesEntryKey(words[0], "zzzzzzzz")
	}
	return s.entries[entry]
}
