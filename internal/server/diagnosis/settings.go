package diagnosis

import (
	"crypto/sha256"
	"time"
)

// Settings describes the outcome of reloading a node's settings.
type Settings struct {
	// Digest is equal on nodes with the same settings. It ignores settings that always differ between nodes, such
	// as addresses.
	Digest [sha256.Size]byte

	// LoadedAt is when the settings in effect were read. ReadAt is the time of the last successful read, whether or
	// not anything had changed.
	LoadedAt, ReadAt time.Time

	// Failing lists what could not be reloaded and keeps its previous value. Failures counts the failed reloads.
	Failing  []string
	Failures uint64

	// NeedRestart lists the changed settings that take effect only after a restart.
	NeedRestart []string
}
