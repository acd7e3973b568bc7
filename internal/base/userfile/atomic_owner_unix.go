//go:build unix

package userfile

import (
	"io/fs"
	"os"
	"syscall"
)

// chownLike gives f the owner and group of old, which comes from os.Stat.
func chownLike(f *os.File, old fs.FileInfo) error {
	stat := old.Sys().(*syscall.Stat_t)
	return f.Chown(int(stat.Uid), int(stat.Gid))
}
