package diskstore

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"golang.org/x/sys/unix"
)

func TestAMissingPermissionIsNoLock(t *testing.T) {
	dir := t.TempDir()
	if err := errors.Join(os.Chmod(filepath.Dir(dir), 0o755), os.Chmod(dir, 0o555)); err != nil {
		t.Fatal(err)
	}
	if os.Geteuid() == 0 {
		const nobody = 65534
		runtime.LockOSThread() // The change of user applies to this thread alone.
		defer runtime.UnlockOSThread()
		_ = unix.Setfsuid(nobody) // The call never reports a failure.
		defer unix.Setfsuid(0)
	}
	if unix.Faccessat2(unix.AT_FDCWD, dir, unix.W_OK, unix.AT_EACCESS) == nil {
		t.Skip("this process cannot give up its right to write everywhere")
	}

	_, err := Open(dir, Options{Logger: quiet})
	if !errors.Is(err, os.ErrPermission) || errors.Is(err, ErrLocked) {
		t.Errorf("got %v, want only a missing permission", err)
	}
}

// A lock of an open file description conflicts with the store's lock as another process's would.
func TestALockInTheKernelIsReported(t *testing.T) {
	dir := t.TempDir()
	file, err := os.Create(filepath.Join(dir, "LOCK"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	if err := unix.FcntlFlock(file.Fd(), unix.F_OFD_SETLK, &unix.Flock_t{Type: unix.F_WRLCK}); err != nil {
		t.Fatal(err)
	}
	wantLocked(t, dir)
}

// heldAsEACCES is a file system whose fcntl reports a held lock in the other way that POSIX allows.
type heldAsEACCES struct{ vfs.FS }

func (heldAsEACCES) Lock(string) (io.Closer, error) { return nil, syscall.EACCES }

func TestALockThatIsHeldMayGiveEACCES(t *testing.T) {
	if _, err := Open("data", Options{Logger: quiet, FS: heldAsEACCES{FS: vfs.NewMem()}}); !errors.Is(err, ErrLocked) {
		t.Errorf("got %v, want %v", err, ErrLocked)
	}
}
