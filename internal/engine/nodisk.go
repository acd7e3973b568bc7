//go:build rescind_nodisk

package engine

import (
	"fmt"
	"log/slog"

	"rescind/internal/storage/durable"
)

func openDiskStorage(cfg Config, _ *slog.Logger) (storage, error) {
	return nil, fmt.Errorf("open the revocations in %s: %w, or keep the revocations in memory, a database or JetStream",
		cfg.DataDir, durable.ErrNoDisk)
}
