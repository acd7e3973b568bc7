// Package startup starts the member or the follower that settings describe. 'rescind serve' and package guard/auto both
// use it, so a setting means the same in both. It links no gRPC and no NATS server.
package startup

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"log/slog"

	"rescind"
	"rescind/cluster"
	"rescind/cluster/drivers"
	"rescind/internal/server/httpapi"
	"rescind/internal/server/ssf"
	"rescind/internal/storage/durable"
	"rescind/internal/wiring/config"
)

// Node is a running node: a member, which is a [cluster.Node], or a follower.
type Node interface {
	httpapi.Node
	ssf.Node
	Suspend(context.Context, rescind.Suspension, rescind.Ack) (rescind.Receipt, error)
	Reinstate(context.Context, rescind.Reinstatement, rescind.Ack) (rescind.Receipt, error)
	Ready() <-chan struct{}
	Failed() <-chan struct{}
	Err() error
	SetPolicy(cluster.Policy) error
	SetTransportKeys([][]byte) error
	GossipAddr() string
	Shutdown(context.Context) error
	Close() error
}

// These types hold what the process decides, besides the settings.
type (
	Options  = config.MemberOptions
	Capacity = config.Capacity
)

// Start starts the member or the follower that cfg describes, and does not wait until it is ready. A member
// with a database and without a key first fetches the stored key. ctx governs only that wait.
func Start(ctx context.Context, cfg *config.Config, opts Options) (Node, error) {
	if len(cfg.Follow.Parents) > 0 {
		return startFollower(cfg, cmp.Or(opts.Logger, slog.Default()))
	}
	c, err := cfg.Member(opts)
	if err != nil {
		return nil, err
	}
	if c, err = c.WithStoredKey(ctx); err != nil {
		return nil, err
	}
	c.Drivers = drivers.All
	c.SQLSetup.Opening = ctx
	member, err := cluster.Start(c)
	if err != nil {
		return nil, err
	}
	return (*cluster.Node)(member), nil
}

// Validate returns the error that Start would return before it uses the data directory or the network.
func Validate(cfg *config.Config, opts Options) error {
	if err := checkDiskStore(cfg); err != nil {
		return err
	}
	if len(cfg.Follow.Parents) > 0 {
		c, err := followerConfig(cfg, nil)
		if err != nil {
			return err
		}
		return c.Validate()
	}
	opts.DB = new(sql.DB) // Validate does not use the database.
	c, err := cfg.Member(opts)
	if err != nil {
		return err
	}
	if c.SQL != nil && c.Key == nil {
		c.Key = make([]byte, 32) // This stands for the stored key.
	}
	if c.DataDir == "" && c.SQL == nil && c.Memory == nil {
		c.DataDir = "." // Only a node that starts needs its directory; see config.Loader.StartsNode.
	}
	c.Drivers = drivers.All
	return c.Validate()
}

// checkDiskStore refuses the settings that need the storage engine, if the program was built without the engine.
func checkDiskStore(cfg *config.Config) error {
	switch {
	case linksDiskStore:
		return nil
	case cfg.StoresOnDisk():
		return fmt.Errorf("data.dir: %w, or unset data.dir and set store.kind to sql, memory or jetstream", durable.ErrNoDisk)
	case cfg.Events.ReceiversFile != "":
		return fmt.Errorf("events.receivers-file: undelivered events are kept in data.dir, but %w", durable.ErrNoDisk)
	}
	return nil
}
