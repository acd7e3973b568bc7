package cluster

import "rescind/internal/engine"

// Policy holds the settings that can be changed while a node is running. See [engine.Policy].
type Policy = engine.Policy

// Gossip configures the memberlist transport. See [engine.Gossip].
type Gossip = engine.Gossip

// NATSServer is an embedded NATS server that starts and stops with its node. See [engine.NATSServer].
type NATSServer = engine.NATSServer

// Memory configures a replica without a disk. See [engine.Memory].
type Memory = engine.Memory

// SharedLog configures a node without a disk. See [engine.SharedLog].
type SharedLog = engine.SharedLog

// OneTime configures strict one-time tokens, which the whole cluster accepts at most once. See [engine.OneTime].
type OneTime = engine.OneTime

// Followers configures the feed for followers. See [engine.Followers].
type Followers = engine.Followers
