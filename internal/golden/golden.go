// Package golden keeps what earlier versions wrote, so that tests notice when a wire or
// disk format changes. The samples of a test lie in testdata/golden/TEST.
//
// Samples are only ever added, by go test PACKAGE -run Golden -golden.add RELEASE. A test that
// fails on an existing sample has found a change that would break an upgrade.
package golden

import (
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

var add = flag.String("golden.add", "", "write the golden files that are missing, for the release of this name")

// Wire fails unless messages are, byte for byte, those on record for a version of a protocol.
func Wire(t *testing.T, version int, messages [][]byte) {
	t.Helper()
	var lines []string
	for _, m := range messages {
		lines = append(lines, fmt.Sprintf("%x", m))
	}
	path := filepath.Join(folder(t), fmt.Sprintf("version-%d.hex", version))
	if toAdd(t, path) {
		must(t, os.WriteFile(path, []byte(strings.Join(lines, "\n")+"\n"), 0o600))
	}
	text, err := os.ReadFile(path)
	must(t, err)
	want := strings.Fields(string(text))
	if len(want) != len(lines) {
		t.Fatalf("%s has %d messages, and the test %d: a new message needs a new version", path, len(want), len(lines))
	}
	for i := range want {
		if lines[i] != want[i] {
			t.Errorf("%s:%d: a new form needs a new version\n got %s\nwant %s", path, i+1, lines[i], want[i])
		}
	}
}

// Stored calls read, in a subtest each, with a copy of what each release has written, and
// with what write puts into an empty folder today. Samples are read for years: read them by a
// fixed clock, or let nothing in them expire within a century.
func Stored(t *testing.T, write, read func(t *testing.T, dir string)) {
	t.Helper()
	today := t.TempDir()
	write(t, today)
	if path := filepath.Join(folder(t), *add); toAdd(t, path) {
		must(t, os.CopyFS(path, os.DirFS(today)))
	}
	t.Run("today", func(t *testing.T) { read(t, today) })
	releases, err := os.ReadDir(folder(t))
	must(t, err)
	for _, release := range releases {
		dir := t.TempDir()
		must(t, os.CopyFS(dir, os.DirFS(filepath.Join(folder(t), release.Name()))))
		t.Run(release.Name(), func(t *testing.T) { read(t, dir) })
	}
}

func folder(t *testing.T) string { return filepath.Join("testdata", "golden", t.Name()) }

// toAdd reports whether the sample at path is to be written, and then makes its parent folder.
func toAdd(t *testing.T, path string) bool {
	if _, err := os.Stat(path); *add == "" || !errors.Is(err, fs.ErrNotExist) {
		return false
	}
	must(t, os.MkdirAll(filepath.Dir(path), 0o750))
	return true
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatalf("golden files (-golden.add writes those that are missing): %v", err)
	}
}
