// Package engine implements a member of a cluster. Programs reach it through [rescind/cluster], which wraps and
// documents the Node and its settings, and has an alias for each type that a node reports. The exported fields and
// methods of those aliased types are therefore part of the released API.
//
// The engine links no Pebble, memberlist or NATS. It reaches them through [Drivers], so a node that has only a database
// runs the same code as any other, in a much smaller program.
//
// # Design
//
// A [Node] consists of the components below. Each component is a type that owns its fields, and the type's comment
// states its guarantees.
//
//	part           file          job
//	Drivers        start.go      opens the backend and the network
//	lifecycle      state.go      loading, ready, closed or failed
//	nodeState      state.go      the latest view of the cluster, for any goroutine to read
//	backend        backend.go    all that depends on the store; each store's files begin with its name
//	committer      storage.go    passes each commit to the backend, on a goroutine of its own
//	network        network.go    encrypted messages over memberlist and NATS
//	recordSet      recordset.go  adds records to the in-memory set that answers checks
//	writer         revoke.go     adds a record to the set, and has it stored and replicated
//	writePlan      plan.go       for whom a write waits, and until when
//	oneTimeTokens  onetime.go    Consume, with doubleuse.go
//	listCreator    creation.go   gives a new list its start time
//	followerFeed   followers.go  serves followers
//	monitor        monitor.go    measurements and warnings for Status, with memberlog.go
//	loop           loop.go       the one goroutine that drives the protocol, a gossip.Core
//
// A revocation takes this path:
//
//	Revoke ──► recordSet ──► loop ──► network ──► other nodes
//	                         │  ▲
//	                         ▼  │ durable
//	                        storage (one goroutine, group commit)
//
// The loop never waits for the storage or the network. A revocation from another node therefore takes effect as soon
// as its message arrives, and this node acknowledges the revocation once it is stored.
package engine
