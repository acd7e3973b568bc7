//go:build !rescind_nodisk

package drivers

import (
	"log/slog"

	"rescind/internal/engine"
	"rescind/internal/storage/diskstore"
)

func openDisk(cfg engine.Config, k engine.StoreKeys, log *slog.Logger) (engine.Disk, error) {
	store, err := diskstore.Open(cfg.DataDir, diskstore.Options{
		KeyCheck: k.Check, LegacyKeyCheck: k.LegacyCheck, Logger: log,
	})
	if err != nil {
		return nil, err
	}
	return store, nil
}
