// Package gossiptest is a deterministic fault simulator for the replication core of package gossip.
//
// This package is not for applications, which use [rescind/guard].
//
// It runs real cores in virtual time. Messages are lost, duplicated, delayed and reordered, links fail in one or
// both directions, and nodes leave or crash and lose uncommitted data. One run in ten uses the real store on disks
// that lose power. After every step, the simulator checks the invariants of package gossip. At the end, once the
// faults have stopped, it checks that all nodes hold the same records.
//
// The seed and the [Options] determine a run, so a failure can be replayed. Start with [Run] and [Day].
package gossiptest
