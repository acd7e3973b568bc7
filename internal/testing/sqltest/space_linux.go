package sqltest

import "syscall"

// freeBytes returns the space that is left in a directory, or 0 if that is unknown.
func freeBytes(dir string) uint64 {
	var space syscall.Statfs_t
	if err := syscall.Statfs(dir, &space); err != nil {
		return 0
	}
	return space.Bavail * uint64(space.Bsize)
}
