package cluster

import (
	"errors"
	"log/slog"

	"rescind"
	"rescind/filter"
	"rescind/internal/protocol/keys"
	"rescind/internal/replica"
	"rescind/internal/storage/durable"
)

// ReadDisk returns the list in the data directory of cfg, in a node without storage or peers. Opening a directory locks
// it and starts a new epoch there, so pass a copy.
func ReadDisk(cfg Config) (*replica.Lone, error) {
	if cfg.Drivers.OpenDisk == nil {
		return nil, errNoStoreDrivers
	}
	cfg, err := cfg.resolved()
	if err != nil {
		return nil, err
	}
	checks := durable.StoreKeys{Check: cfg.keyCheck(), LegacyCheck: cfg.legacyKeyCheck()}
	disk, err := cfg.Drivers.OpenDisk(cfg, checks, slog.New(slog.DiscardHandler))
	if err != nil {
		return nil, err
	}

	set := filter.New(filter.Options{Key: keys.OfDigests(cfg.Key, cfg.Cluster)})
	_, err = disk.LoadShards(rescind.MillisOf(cfg.Now()), func(shard []rescind.Record) {
		set.MergeAll(shard, func(rescind.Record) {})
	})
	list := replica.NewLone(replica.LoneConfig{Set: set, Now: cfg.Now, MaxLifetime: cfg.MaxLifetime})
	return list, errors.Join(err, disk.Close())
}
