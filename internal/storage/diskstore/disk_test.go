package diskstore

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/cockroachdb/pebble/v2/vfs/vfstest"

	"rescind"
	"rescind/internal/testing/fixtures"
)

// TestLogIsFilledAhead: small commits seldom change the size of the log, and large ones pay for no zeros.
func TestLogIsFilledAhead(t *testing.T) {
	t.Parallel()
	fs := vfs.NewCrashableMem()
	s := open(t, fs)
	commit(t, s, Batch{Records: scattered(2000, 1)})
	if name, log := newestLog(t, fs); written(name, log) < len(log)-logForm.header {
		t.Errorf("a large commit of %d bytes has left a log of %d", written(name, log), len(log))
	}
	sizes := map[int]bool{}
	for i := range uint64(200) {
		commit(t, s, Batch{Records: []rescind.Record{record(i, far)}})
		_, log := newestLog(t, fs)
		sizes[len(log)] = true
	}
	if len(sizes) > 10 {
		t.Errorf("200 small commits have given the log %d sizes", len(sizes))
	}
}

// newestLog reads a copy of the data directory, from which Pebble deletes nothing meanwhile.
func newestLog(t *testing.T, fs *vfs.MemFS) (name string, data []byte) {
	for f, b := range dataDirOf(t, fs.CrashClone(vfs.CrashCloneCfg{})) {
		if isLog(f) && f > name {
			name, data = f, b
		}
	}
	return name, data
}

// TestDiskIsGivenBack: logs that are no longer needed go, also after a time of many
// writes, when Pebble would keep several of full length.
func TestDiskIsGivenBack(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "data")
	s, err := Open(dir, Options{Logger: quiet, MemTable: 256 << 10})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	for i := range uint64(60) {
		commit(t, s, many(i))
	}
	if err := s.flush(); err != nil {
		t.Fatal(err)
	}
	logs := func() (n int) {
		names, err := filepath.Glob(filepath.Join(dir, "*.log"))
		if err != nil {
			t.Fatal(err)
		}
		return len(names)
	}
	fixtures.Eventually(t, "logs of written tables are gone", func() bool { return logs() <= 2 })
}

// kinds are all operations that can fail.
var kinds = map[string]errorfs.OpKind{
	"create": errorfs.OpCreate, "link": errorfs.OpLink, "open": errorfs.OpOpen, "open the folder": errorfs.OpOpenDir,
	"remove": errorfs.OpRemove, "remove all": errorfs.OpRemoveAll, "rename": errorfs.OpRename,
	"reuse":         errorfs.OpReuseForWrite,
	"make a folder": errorfs.OpMkdirAll, "list": errorfs.OpList, "stat": errorfs.OpStat,
	"disk usage":  errorfs.OpGetDiskUsage,
	"preallocate": errorfs.OpFilePreallocate, "close": errorfs.OpFileClose, "read": errorfs.OpFileRead,
	"read at": errorfs.OpFileReadAt,
	"write":   errorfs.OpFileWrite, "write at": errorfs.OpFileWriteAt, "fstat": errorfs.OpFileStat,
	"sync":      errorfs.OpFileSync,
	"sync data": errorfs.OpFileSyncData, "sync to": errorfs.OpFileSyncTo, "flush": errorfs.OpFileFlush,
}

// TestNoFailingOperationEndsTheProcess: whichever operation fails, on whichever kind
// of file, from now on or once, the process goes on; a commit that can't be kept is
// refused, and the others are there after a restart. On the operating system's file
// system, too, whose errors have other names than those of one in memory.
func TestNoFailingOperationEndsTheProcess(t *testing.T) {
	t.Parallel()
	for name, kind := range kinds {
		for _, file := range fixtures.Sample([]string{""}, []string{".log", ".sst", "MANIFEST", ""}) {
			for _, where := range []string{"memory", "disk"} {
				if where == "disk" && file != "" && !*allDamage { // The empty name matches every file.
					continue
				}
				t.Run(fmt.Sprintf("%s of %q in %s", name, file, where), func(t *testing.T) {
					t.Parallel()
					dir, base := "data", vfs.FS(vfs.NewMem())
					if where == "disk" {
						dir, base = filepath.Join(t.TempDir(), "data"), vfs.Default
					}
					var broken atomic.Bool
					tracked, listOpenFiles := vfstest.WithOpenFileTracking(base)
					disk := errorfs.Wrap(tracked, errorfs.InjectorFunc(func(op errorfs.Op) error {
						if broken.Load() && op.Kind == kind && strings.Contains(filepath.Base(op.Path), file) {
							return syscall.EIO
						}
						return nil
					}))
					want := set{}
					s, err := Open(dir, Options{Logger: quiet, FS: disk, MemTable: 64 << 10})
					if err != nil {
						t.Fatal(err)
					}
					for i := range uint64(12) { // tables are written and merged, logs change
						broken.Store(i > 2)
						b := Batch{Records: many(i).Records[:700]}
						switch err := s.Commit(b); {
						case err == nil:
							for _, r := range b.Records {
								want.join(r)
							}
						case !errors.Is(err, ErrFailed):
							t.Errorf("commit: %v", err)
						}
					}
					s.Stats()
					s.Close()
					var open strings.Builder
					if listOpenFiles(&open); open.Len() > 0 {
						t.Errorf("files stay open, so Windows cannot delete them: %s", &open)
					}
					broken.Store(false)
					s, err = Open(dir, Options{Logger: quiet, FS: base})
					if err != nil {
						t.Fatal(err)
					}
					defer s.Close()
					mustHold(t, s, want)
				})
			}
		}
	}
}

// Pebble ends the process if it cannot get the length of a log that it overwrites. So Pebble gets a length, and the
// store fails instead.
func TestLogThatCannotBeLookedAt(t *testing.T) {
	t.Parallel()
	disk := errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind == errorfs.OpFileStat {
			return syscall.EIO
		}
		return nil
	}))
	f := newFailStopFS(disk, "", func(error) {})
	log, err := f.Create("000001.log", vfs.WriteCategoryUnspecified)
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	if _, err := log.Write(make([]byte, 77)); err != nil {
		t.Fatal(err)
	}
	if info, err := log.Stat(); err != nil || info.Size() != 77 || info.IsDir() {
		t.Errorf("%v, %v", info, err)
	}
	if !errors.Is(f.err(), syscall.EIO) {
		t.Errorf("the file system reports %v", f.err())
	}
}

// TestDamageIsCalledDamage: a table that was cut, or a file that is gone, is what the
// runbook calls damage, whichever file system says so.
func TestDamageIsCalledDamage(t *testing.T) {
	t.Parallel()
	_, _, files := used(t)
	for name, good := range files {
		if !isTable(name) && !strings.HasPrefix(name, "MANIFEST") {
			continue
		}
		for _, length := range []int{-1, 0, 1, 50, len(good) / 2, len(good) - 1} {
			if !isTable(name) && length == len(good)-1 {
				continue // indistinguishable from a torn end; see the package comment
			}
			t.Run(fmt.Sprintf("%s, %d of %d bytes", name, length, len(good)), func(t *testing.T) {
				dir := filepath.Join(t.TempDir(), "data")
				if err := os.Mkdir(dir, 0o700); err != nil {
					t.Fatal(err)
				}
				for n, b := range files {
					if n == name {
						if length < 0 {
							continue
						}
						b = b[:min(length, len(b))]
					}
					if err := os.WriteFile(filepath.Join(dir, n), b, 0o600); err != nil {
						t.Fatal(err)
					}
				}
				// unwatched: where Open fails, Pebble leaves files open
				s, err := Open(dir, Options{Logger: quiet, FS: vfs.Default})
				if err == nil {
					var got set
					got, _, err = contents(s)
					s.Close()
					if err == nil && len(got) == 40 {
						t.Skip("nothing refers to it")
					}
				}
				if !errors.Is(err, ErrCorrupt) {
					t.Errorf("%v", err)
				}
			})
		}
	}
}
