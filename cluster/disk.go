package cluster

import (
	"errors"
	"fmt"
	"log/slog"

	"rescind"
	"rescind/cluster/internal/disk"
	"rescind/cluster/internal/store"
	"rescind/filter"
	"rescind/internal/protocol/keys"
	"rescind/internal/replica"
	"rescind/internal/storage/durable"
)

func (n *Node) openDisk(d Drivers, settings store.Settings) (store.Store, error) {
	cfg := n.cfg
	dir, err := d.OpenDisk(cfg, durable.StoreKeys{Check: cfg.keyCheck(), LegacyCheck: cfg.legacyKeyCheck()}, n.log)
	if err != nil {
		return store.Store{}, fmt.Errorf("open the revocations in %s: %w", cfg.DataDir, err)
	}

	own := disk.Config{Settings: settings, Members: cfg.Members, Bootstrap: cfg.Bootstrap}
	if cfg.Gossip != nil {
		own.Seeds = cfg.Gossip.Join
	}
	return disk.Open(own, dir, nodeForStore{n}), nil
}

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
