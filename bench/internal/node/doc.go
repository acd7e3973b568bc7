// Package node measures the resources and the throughput of a node.
//
//   - bench start ([RunStart]) measures the time and the memory that a node needs to load its revocations, from its
//     own disk or from a peer.
//   - bench durable ([RunDurable]) measures durable acknowledgements per second, beside what the same disk allows.
//   - bench growth ([RunGrowth]) measures how a member's costs grow with the cluster size and the revocation rate, and
//     how checks slow down while the set is being changed.
//   - bench consume ([RunConsume]) measures how often mode available accepts a one-time token twice, and the
//     throughput of both modes.
//   - bench refresh ([RunRefresh]) measures the records, the disk space and the throughput of many refreshes.
package node
