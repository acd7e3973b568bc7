//go:build unix

package diskstore

import (
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"rescind/internal/testing/fixtures"
)

// spent returns what the files of a data directory take of the volume, and how long they are.
func spent(t testing.TB, dir string) (blocks, bytes uint64) {
	t.Helper()
	entries, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		var st syscall.Stat_t
		if err := syscall.Stat(filepath.Join(dir, e.Name()), &st); err != nil {
			continue // removed meanwhile
		}
		blocks += uint64(st.Blocks) * 512
		bytes += uint64(st.Size)
	}
	return blocks, bytes
}

// An operator sizes a volume by its records. An empty store takes almost no space, and Stats reports the space that is
// really taken.
func TestDiskIsSpentOnRecords(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "data")
	const block = 4096
	check := func(s *Store, when string, most uint64) {
		t.Helper()
		var blocks, bytes, told uint64
		fixtures.Eventually(t, "Stats reports the size of the files", func() bool { // Pebble deletes in the background
			blocks, bytes = spent(t, dir)
			told = s.Stats().DiskBytes
			return told <= bytes && bytes-told <= told+block // the zeros after a log are at most as long as the log
		})
		t.Logf("%s: %d bytes on disk in files of %d, told %d", when, blocks, bytes, told)
		if blocks > most {
			t.Errorf("%s: %d bytes are taken, want at most %d", when, blocks, most)
		}
		if blocks > told+64*block {
			t.Errorf("%s: Stats tells %d bytes of %d", when, told, blocks)
		}
	}
	for life := range uint64(4) {
		s, err := Open(dir, Options{Logger: quiet})
		if err != nil {
			t.Fatal(err)
		}
		commit(t, s, many(life))
		check(s, fmt.Sprint("life ", life), 2<<20)
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
	}
}
