// Package node measures the resources and the throughput of a node.
//
//   - [RunStart] measures the time and the memory that a node needs to load its revocations, from its own disk or from
//     a peer.
//   - [RunDurable] measures durable acknowledgements per second.
//   - [RunConsume] measures how often mode available accepts a one-time token twice, and the throughput of both modes.
package node
