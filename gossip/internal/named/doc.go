// Package named holds the rules of a cluster with a configured list of names (static membership): who votes, what a
// majority proves, and how the list changes.
//
// This package is not for applications, which use [rescind/guard].
//
// It guarantees that the staleness bound covers every record that a majority has acknowledged, even while a minority is
// unreachable. Acknowledgements and the bound both need a majority of the list, and any two majorities share a member.
// This is the read half of Attiya, Bar-Noy and Dolev, "Sharing Memory Robustly in Message-Passing Systems", 1995.
//
// The argument fails if the shared member has lost data. So the cluster numbers the data directories that have been
// used under each name, and calls them incarnations. A directory counts towards majorities (is a voter) only after two
// checks:
//
//   - A new directory must first catch up with a majority of the other members (recovery.go).
//   - After each restart, peers must confirm that the directory was not rolled back (rollback.go).
//
// The package must never know how records travel or are stored: it sees no stream, repair, snapshot or commit queue,
// and does not import package gossip. It learns of the protocol core only through a [Host] and each [Peer]. It sends
// nothing, does no I/O and reads no clock.
//
// Start at [Members], which lists the parts. Comments cite protocol rules by labels such as W2 and I3, and
// gossip/rules.go states those rules.
package named
