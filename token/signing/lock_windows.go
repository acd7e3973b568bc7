package signing

import (
	"fmt"
	"os"

	"golang.org/x/sys/windows"
)

// lockKeyFile keeps other processes on this host from changing the key file at path until unlock is called.
func lockKeyFile(path string) (unlock func(), err error) {
	f, err := os.OpenFile(path+".lock", os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, err
	}

	const length = 1 // Every process locks the first byte, which need not exist.
	handle, offset := windows.Handle(f.Fd()), new(windows.Overlapped)
	if err := windows.LockFileEx(handle, windows.LOCKFILE_EXCLUSIVE_LOCK, 0, length, 0, offset); err != nil {
		f.Close()
		return nil, fmt.Errorf("lock %s: %w", f.Name(), err)
	}
	return func() { f.Close() }, nil
}
