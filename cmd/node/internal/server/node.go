package server

import (
	"log/slog"

	"rescind/internal/network/embedded"
	"rescind/internal/wiring/config"
	"rescind/internal/wiring/startup"
)

// Node is what a [Service] serves: a member or a follower.
type Node = startup.Node

// launchOptions returns what this process adds to the settings of its node.
func launchOptions(cfg *config.Config, budget memoryBudget, l limits, log *slog.Logger) startup.Options {
	opts := startup.Options{Capacity: budget.capacity(), GossipBytes: l.gossipBytes, Logger: log}
	if cfg.NATS.Embedded != "" {
		opts.NATSServer = embedded.At(cfg.NATS.Embedded)
	}
	return opts
}
