// Package releases tells tests which releases exist, and which names the latest has offered to users.
package releases

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Release is one line of .ci/releases.
type Release struct {
	Number string
	Commit string // Recorded data is named after the commit.
}

// All returns the releases, oldest first.
func All(t testing.TB) (all []Release) {
	t.Helper()
	for _, line := range readLines(t, filepath.Join(RepositoryRoot(t), ".ci", "releases")) {
		fields := strings.Fields(line)
		if len(fields) != 2 {
			t.Fatalf(".ci/releases has the line %q; each line needs a commit and a number", line)
		}
		all = append(all, Release{Commit: fields[0], Number: fields[1]})
	}
	if len(all) == 0 {
		t.Fatal(".ci/releases names no release")
	}
	return all
}

// RepositoryRoot returns the directory above the test's package that has the directory .ci.
func RepositoryRoot(t testing.TB) string {
	t.Helper()
	dir, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	for ; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, ".ci")); err == nil {
			return dir
		}
	}
	t.Fatal("the test does not run inside the repository")
	return ""
}

// readLines returns the lines of a file that are neither empty nor comments.
func readLines(t testing.TB, path string) (lines []string) {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		line = strings.TrimRight(line, "\r\n")
		if line != "" && !strings.HasPrefix(line, "#") {
			lines = append(lines, line)
		}
	}
	return lines
}
