package diskstore

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// canonical returns the absolute path of dir with symbolic links resolved. The file lock belongs to the whole process,
// so within a process only the path reveals that two stores use the same directory.
func canonical(dir string) (string, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return "", err
	}
	resolved, err := filepath.EvalSymlinks(dir)
	if err == nil {
		return resolved, nil
	}
	// dir does not exist yet, but the path of its parent may contain a symbolic link.
	if parent, err := filepath.EvalSymlinks(filepath.Dir(dir)); err == nil {
		return filepath.Join(parent, filepath.Base(dir)), nil
	}
	return dir, nil
}

// lockDir creates the data directory if necessary and locks it for this process.
func lockDir(fs vfs.FS, dir string) (*pebble.Lock, error) {
	if err := makeDir(fs, dir); err != nil {
		return nil, err
	}
	lock, err := pebble.LockDirectory(dir, fs)
	switch {
	case err == nil:
		return lock, nil
	case isHeld(err):
		return nil, fmt.Errorf("%w: %w", ErrLocked, err)
	default:
		return nil, fmt.Errorf("lock the data directory: %w", err)
	}
}

// isHeld reports whether an attempt to lock failed because another store holds the lock.
func isHeld(err error) bool {
	if runtime.GOOS == "windows" {
		const sharingViolation = syscall.Errno(32) // ERROR_SHARING_VIOLATION
		if errors.Is(err, sharingViolation) {
			return true
		}
	}
	// POSIX lets fcntl report a held lock as EAGAIN or as EACCES. But EACCES with a path comes from opening the lock
	// file, and means that the permission is missing.
	if _, isFromOpening := errors.AsType[*os.PathError](err); isFromOpening {
		return false
	}
	byOtherProcess := errors.Is(err, syscall.EAGAIN) || errors.Is(err, syscall.EACCES)
	return byOtherProcess || strings.Contains(err.Error(), "lock held by current process")
}

// makeDir creates dir and its missing parents with access for the current user only, and syncs their directory
// entries. Otherwise a power failure could lose dir with all the synced files in it.
func makeDir(fs vfs.FS, dir string) error {
	parents := []string{fs.PathDir(dir)}
	for p := parents[0]; ; p = fs.PathDir(p) {
		if _, err := fs.Stat(p); err == nil || fs.PathDir(p) == p {
			break
		}
		parents = append(parents, fs.PathDir(p))
	}
	if err := fs.MkdirAll(dir, 0o700); err != nil {
		return fmt.Errorf("create the data directory: %w", err)
	}
	for _, p := range parents {
		if err := syncDir(fs, p); err != nil {
			return fmt.Errorf("sync the parent of the data directory: %w", err)
		}
	}
	return nil
}

func syncDir(fs vfs.FS, dir string) error {
	d, err := fs.OpenDir(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}
