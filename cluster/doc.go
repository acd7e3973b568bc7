// Package cluster runs one member of a Rescind cluster. A member keeps the revocations in memory, stores them
// durably, and replicates them to the other members.
//
// [Open] returns a node that has loaded its storage and synchronised with a peer. Node.Check then answers from
// local memory, without I/O or allocation. It waits only with Config.SQL, for one overdue read. Node.Revoke returns
// once the revocation is in this node's storage and on as many other nodes as the caller asked for. Node.Consume
// accepts a one-time token once.
//
// Most programs do not import this package, because [rescind/guard/auto] opens a member for them.
//
// # Methods and fields
//
// Most types here are aliases, and each links to its full documentation in [rescind/internal/engine]. They are covered
// by the compatibility promise like any other name. To read about a method or a field, run for example:
//
//	go doc rescind/internal/engine.Node
//	go doc rescind/internal/engine.Node.Revoke
//	go doc rescind/internal/engine.Status
package cluster
