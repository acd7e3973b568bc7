//go:build rescind_nodisk

package ssf

import (
	"fmt"
	"io"
	"log/slog"

	"rescind/internal/storage/durable"
)

// DiskLog cannot be opened in a program built with the tag rescind_nodisk.
type DiskLog struct {
	Log
	io.Closer
}

// OpenLog fails in a program built with the tag rescind_nodisk.
func OpenLog(dir string, _ *slog.Logger) (*DiskLog, error) {
	return nil, fmt.Errorf("ssf: open the log of queued events in %s: %w", dir, durable.ErrNoDisk)
}
