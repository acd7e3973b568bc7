package diskstore

import (
	"errors"
	"fmt"
	iofs "io/fs"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// ErrSuperseded means that another process has taken over with a copy of this data directory. If a supervisor restarted
// both processes, they would displace each other forever. So the superseded directory cannot be opened until an
// operator decides which copy to keep.
var ErrSuperseded = errors.New("the data directory was superseded")

// supersededFile is the name of the file that marks a superseded data directory. By removing it, an operator confirms
// that no other process uses a copy.
const supersededFile = "SUPERSEDED"

const supersededText = `Another process runs from a later copy of this data directory, so Rescind will not open it.
Give this node an empty data directory: it gets a new identity and loads the revocations from its peers.
Or, if the other process has stopped and its data directory will not be used again, remove this file.
`

// Supersede durably records that another process has taken over with a copy of this data directory. From then on, Open
// returns ErrSuperseded.
func (s *Store) Supersede() error {
	path := s.fs.PathJoin(s.dir, supersededFile)
	f, err := s.fs.Create(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return fmt.Errorf("mark the data directory as superseded: %w", err)
	}
	_, err = f.Write([]byte(supersededText))
	if err = errors.Join(err, f.Sync(), f.Close(), syncDir(s.fs, s.dir)); err != nil {
		return fmt.Errorf("mark the data directory as superseded: %w", err)
	}
	return nil
}

// refuseSuperseded returns ErrSuperseded if dir contains the marker file that Supersede writes.
func refuseSuperseded(fs vfs.FS, dir string) error {
	path := fs.PathJoin(dir, supersededFile)
	switch _, err := fs.Stat(path); {
	case errors.Is(err, iofs.ErrNotExist):
		return nil
	case err != nil:
		return fmt.Errorf("look for %s: %w", path, err)
	default:
		return fmt.Errorf("%w: another process runs from a copy of it; give this node a new data directory, or, if that "+
			"process has stopped and its data directory will not be used again, remove %s", ErrSuperseded, path)
	}
}
