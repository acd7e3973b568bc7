//go:build rescind_nodisk

package drivers

import (
	"fmt"
	"log/slog"

	"rescind/cluster"
	"rescind/internal/storage/durable"
)

func openDisk(cluster.Config, durable.StoreKeys, *slog.Logger) (durable.Disk, error) {
	return nil, fmt.Errorf("%w, or keep the revocations in memory, a database or JetStream", durable.ErrNoDisk)
}
