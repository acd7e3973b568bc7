//go:build !unix

package userfile

import (
	"io/fs"
	"os"
)

// chownLike does nothing: here, a new file inherits its access rights from the directory.
func chownLike(*os.File, fs.FileInfo) error { return nil }
