//go:build rescind_nodisk

package drivers

import (
	"fmt"
	"log/slog"

	"rescind/internal/engine"
	"rescind/internal/storage/durable"
)

func openDisk(engine.Config, engine.StoreKeys, *slog.Logger) (engine.Disk, error) {
	return nil, fmt.Errorf("%w, or keep the revocations in memory, a database or JetStream", durable.ErrNoDisk)
}
