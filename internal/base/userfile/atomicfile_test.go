package userfile

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"

	"rescind/internal/testing/fixtures"
)

func TestWrite(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "keys")
	for _, mode := range []os.FileMode{0o600, 0o644} {
		text := "content of " + mode.String()
		size, err := WriteAtomic(path, mode, strings.NewReader(text))
		if err != nil || size != int64(len(text)) {
			t.Fatal(size, err)
		}
		if got, err := os.ReadFile(path); err != nil || string(got) != text {
			t.Errorf("%q, %v; want %q", got, err, text)
		}
		fixtures.WantMode(t, path, mode)
	}
}

// TestWriteOfHalfAFile: content that breaks off leaves the file as it was, and nothing
// beside it.
func TestWriteOfHalfAFile(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "backup")
	if _, err := WriteAtomic(path, 0o600, strings.NewReader("whole")); err != nil {
		t.Fatal(err)
	}
	broken := errors.New("broken")
	if _, err := WriteAtomic(path, 0o600,
		io.MultiReader(strings.NewReader("half"), iotest.ErrReader(broken))); !errors.Is(err, broken) {
		t.Errorf("the error is %v", err)
	}
	got, err := os.ReadFile(path)
	if files, _ := os.ReadDir(dir); err != nil || string(got) != "whole" || len(files) != 1 {
		t.Errorf("%q, %v, and %d files", got, err, len(files))
	}
}
