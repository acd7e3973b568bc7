package userfile

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
)

// WriteAtomic writes content to path and returns its size. Until it is complete, only its owner can read it, and it has
// another name in the same directory.
func WriteAtomic(path string, mode fs.FileMode, content io.Reader) (size int64, err error) {
	return writeAtomic(path, content, func(f *os.File) error { return f.Chmod(mode) })
}

// UpdateAtomic is like Write, but a file that exists keeps its mode, owner and group, so that a
// service that could read it still can. It fails if the caller may not give a file to those.
func UpdateAtomic(path string, mode fs.FileMode, content io.Reader) (size int64, err error) {
	old, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return WriteAtomic(path, mode, content)
	} else if err != nil {
		return 0, err
	}
	return writeAtomic(path, content, func(f *os.File) error {
		if err := chownLike(f, old); err != nil {
			return fmt.Errorf("keep the owner and group, which may take root: %w", err)
		}
		return f.Chmod(old.Mode().Perm())
	})
}

func writeAtomic(path string, content io.Reader, setAccess func(*os.File) error) (size int64, err error) {
	dir := filepath.Dir(path)
	f, err := os.CreateTemp(dir, "."+filepath.Base(path)+"-*") // made with mode 0600
	if err != nil {
		return 0, err
	}
	defer func() {
		if err != nil {
			os.Remove(f.Name())
		}
	}()
	if size, err = io.Copy(f, content); err != nil {
		return 0, errors.Join(err, f.Close())
	}
	if err = errors.Join(setAccess(f), f.Sync(), f.Close()); err != nil {
		return 0, err
	}
	if err = os.Rename(f.Name(), path); err != nil {
		return 0, err
	}
	return size, syncDir(dir)
}

// syncDir makes a rename in dir survive a loss of power.
func syncDir(dir string) error {
	if runtime.GOOS == "windows" {
		return nil // it cannot sync a directory, so a power failure may bring the old file back
	}
	d, err := os.Open(dir)
	if err != nil {
		return fmt.Errorf("sync the directory: %w", err)
	}
	return errors.Join(d.Sync(), d.Close())
}
