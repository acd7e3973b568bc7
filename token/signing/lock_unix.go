//go:build unix

package signing

import (
	"fmt"
	"os"
	"syscall"
)

// lockKeyFile keeps other processes on this host from changing the key file at path until unlock is called. Without the
// lock, one of two concurrent rotations would overwrite the other's key.
func lockKeyFile(path string) (unlock func(), err error) {
	f, err := os.OpenFile(path+".lock", os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX); err != nil {
		return nil, fmt.Errorf("lock %s: %w", f.Name(), err)
	}
	return func() { f.Close() }, nil
}
