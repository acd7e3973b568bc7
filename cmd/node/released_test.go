package main

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"rescind/cmd/node/internal/client"
)

// thisProgram runs the command of this source tree, in the test's process.
func thisProgram(ctx context.Context, out io.Writer, args ...string) int {
	return run(ctx, args, strings.NewReader(""), out, out)
}

// TestReleasedNamesStillWork holds this source tree against the list of each commit of .ci/releases.
func TestReleasedNamesStillWork(t *testing.T) {
	t.Parallel()
	today := newSurface(t, "../..", thisProgram)
	today.listDeclared(".")
	commits := matches(`^[ \t]*([^#\s]+)`, string(today.read(".ci/releases")))
	if len(commits) == 0 {
		t.Fatal(".ci/releases names no commit")
	}
	for _, m := range commits {
		commit := m[1]
		list, err := os.ReadFile(filepath.Join(releasedLists, commit+".txt"))
		if err != nil {
			t.Errorf("%v; run: .ci/compat/lists %s", err, commit)
			continue
		}
		kinds := map[string]bool{}
		for _, m := range matches(`^([a-z]+).*`, string(list)) {
			kinds[m[1]] = true
			if !today.offers(m[0]) {
				t.Errorf("release %s offered %q, which is gone; keep it and mark it as deprecated", commit, m[0])
			}
		}
		for _, kind := range strings.Fields("command flag setting value key variable helm route parameter status " +
			"header body json cluster member finding metric label series") {
			if !kinds[kind] {
				t.Errorf("the list of %s has no entry of the kind %q; run: .ci/compat/lists %[1]s", commit, kind)
			}
		}
	}
}

// offers reports whether an entry of a released list still works. It tries commands, flags, values and keys, because
// the help hides the deprecated ones.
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
