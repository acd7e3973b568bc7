package cluster

import "rescind/internal/engine"

// Event is a change that this node observed. See [engine.Event].
type Event = engine.Event

// EventKind identifies the type of an Event. See [engine.EventKind].
type EventKind = engine.EventKind

// These are the kinds of Event. [engine.EventKind] explains them.
const (
	EventRevoked = engine.EventRevoked
	EventMember  = engine.EventMember
	EventEnded   = engine.EventEnded
	EventDecided = engine.EventDecided
)

// DoubleUse reports that two nodes have accepted the same one-time token. See [engine.DoubleUse].
type DoubleUse = engine.DoubleUse

// NodeUse is one use of a one-time token. See [engine.NodeUse].
type NodeUse = engine.NodeUse

// Restored summarises the result of restoring a backup. See [engine.Restored].
type Restored = engine.Restored

// Policy holds the settings that can be changed while a node is running. See [engine.Policy].
type Policy = engine.Policy

// NATSServer is an embedded NATS server that starts and stops with its node. See [engine.NATSServer].
type NATSServer = engine.NATSServer
