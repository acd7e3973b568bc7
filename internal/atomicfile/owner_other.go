//go:build !unix

package atomicfile

import (
	"io/fs"
	"os"
)

// chownLike does nothing: here, a new file inherits its access rights from the folder.
func chownLike(*os.File, fs.FileInfo) error { return nil }
