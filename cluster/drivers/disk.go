//go:build !rescind_nodisk

package drivers

import (
	"log/slog"

	"rescind/cluster"
	"rescind/internal/storage/diskstore"
	"rescind/internal/storage/durable"
)

func openDisk(cfg cluster.Config, k durable.StoreKeys, log *slog.Logger) (durable.Disk, error) {
	store, err := diskstore.Open(cfg.DataDir, diskstore.Options{
		KeyCheck: k.Check, LegacyKeyCheck: k.LegacyCheck, Logger: log,
	})
	if err != nil {
		return nil, err
	}
	return store, nil
}
