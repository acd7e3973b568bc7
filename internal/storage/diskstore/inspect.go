package diskstore

import (
	"fmt"
	"io"
	"math"
	"strconv"
	"strings"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// inspect looks for damage that Pebble would mistake for the end of a file. Pebble reads a log or manifest only up to
// the first invalid chunk. In a manifest, that may hide all later tables, which Pebble then deletes. In a log, it may
// hide acknowledged commits.
func inspect(fs vfs.FS, dir string) error {
	names, err := fs.List(dir)
	if err != nil {
		return fmt.Errorf("list the data directory: %w", err)
	}
	found, err := pebble.Peek(dir, fs)
	if err != nil {
		return openError(err)
	}
	if !found.Exists {
		return mustBeFresh(names)
	}
	if err := inspectFile(fs, found.ManifestFilename, math.MaxUint32, manifestForm); err != nil {
		return err
	}
	for _, name := range names {
		number, ok := logNumber(name)
		if !ok {
			continue
		}
		if err := inspectFile(fs, fs.PathJoin(dir, name), number, logForm); err != nil {
			return err
		}
	}
	return nil
}

// mustBeFresh returns ErrCorrupt if a directory without a manifest contains tables or logs. Pebble would create a new
// database there and delete those files.
func mustBeFresh(names []string) error {
	for _, name := range names {
		if isTable(name) || isLog(name) {
			return damaged("%s, but no manifest", name)
		}
	}
	return nil
}

// logNumber parses a file name such as "000012.log". It returns the low 32 bits of the number, which the log's chunk
// headers contain.
func logNumber(name string) (uint32, bool) {
	digits, ok := strings.CutSuffix(name, ".log")
	n, err := strconv.ParseUint(digits, 10, 64)
	return uint32(n), ok && err == nil
}

func inspectFile(fs vfs.FS, path string, number uint32, form chunkForm) error {
	f, err := fs.Open(path)
	if err != nil {
		return corrupt(err)
	}
	defer f.Close()
	b, err := io.ReadAll(f)
	if err != nil {
		return corrupt(err)
	}
	if err := (chunks{b, number, form}).inspect(); err != nil {
		return fmt.Errorf("%s: %w", fs.PathBase(path), err)
	}
	return nil
}
