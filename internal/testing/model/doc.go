// Package model explores every order of events in a small cluster of named members. It proves nothing about the code
// of package gossip. It shows that the rules in gossip/rules.go are sufficient, and which of them are necessary;
// package gossiptest checks that the code follows them.
//
// This package is not for applications, which use [rescind/guard].
//
// The method is explicit-state model checking as in TLC (Yu, Manolios, Lamport, 1999). The model is written in Go
// instead of TLA+, so that it runs with the other tests and needs no second language.
//
// # What is modelled
//
// A [Quorum] models which members count towards a majority (the voters). It has one record, and explores these events:
// lost disks, crashes, the replacement of a member whose old process keeps running, bootstrap, changes of the member
// list, dropped version vector entries and rolled-back data directories.
//
// [Streams] models which records a member's version vector covers. It has three members and four records. Two of
// the members accept records (the origins), and one origin restarts and so begins a new epoch. It also explores
// crashes, state transfers, version vectors that arrive in parts, and members that lack the origin's earlier epoch (the
// base).
//
// [Overlaps] models overlapping changes of the member list. Members propose, withdraw and supersede lists in any order,
// and act on anything that a peer has ever announced. It checks that one list takes effect under each number, that
// successive lists differ by at most one name, and that every majority holds an acknowledged record. It loses no disk,
// and writes and reads the record in one step each. Quorum covers those for a fixed sequence of lists.
//
// Quorum and Streams have no clock, only one marked moment, σ. At σ one member, the reader, sends a heartbeat, and only
// replies to that heartbeat (echoes) count. After every step, the model checks for a violation: the reader could claim
// to be up to date as of σ, or become ready, although it lacks a record that a majority had acknowledged before σ. A
// message may be delayed arbitrarily, and reflects what its sender knew when it was sent.
//
// rules_test.go explores four more rules, each exhaustively and in a separate small model:
//
//	rule                    modelled                                  left out
//	readiness               a cold start of three nodes               unreachable nodes
//	staleness               one peer, three heartbeats and records    epochs
//	staleness of followers  a member, a relay and a leaf              clock drift
//	replay                  nine messages, two transports             a restart of the receiver, and timestamps
//
// # What is left out
//
// The model has no members that lie, no crash of the reader, no more than two replaced members, and no replaced process
// that keeps running while the member list changes. Members that differ only in name are treated as identical. Rule I4,
// by which a cluster of one member grows to three, is checked only by the simulator.
//
// If an event can happen at several times and the earliest is the worst case, only the earliest is explored. For
// example, an acknowledgement is sent and counted at once, because a later one would report more replacements and so be
// rejected more often. We argue that the earliest time is the worst case, but the model does not check it.
//
// [Explore] searches breadth first, so every counterexample is a shortest one. It keeps only a 64-bit hash of each
// state. Among a hundred million states, the probability of a collision is three in ten thousand.
//
// "go test ./internal/testing/model" explores the small configurations, and ".ci/step model" explores all of them, up
// to 40 million states each. Two searches reach that limit without a violation and are incomplete: Streams with one
// crash (complete to 19 steps), and three members with three replacements, two of the same name (complete to 24 steps).
// The searches of Overlaps with four or five members and two numbers, or with three numbers, may stop at that limit
// too.
//
// # Why each rule exists
//
// "go test ./internal/testing/model -run WithoutARule -v" removes the rules one at a time and prints the
// counterexamples.
//
//	without                               what goes wrong
//	W1                                    a record of an epoch without a base is in no vector that its holder states
//	W2                                    the holder reports nothing of the origin, so the reader seems up to date
//	W3                                    a replaced origin still counts towards a majority
//	R1                                    one part of a vector is echoed before the record arrives
//	R2                                    a replaced process reads, with an echo from its successor's witness
//	I1: q witnesses                       the only remaining holder is not asked
//	I1: more than half as witnesses       two replaced members have no witness in common
//	I1: void sets of witnesses            two new directories each have the other's old process as a witness
//	I1: stored before it counts           a crash loses what the new directory had fetched
//	I2                                    nobody can tell the old process from the new one, or a crash erases that
//	I3                                    an empty directory echoes
//	a durable bootstrap vote              a disk that is lost during the bootstrap leads to two clusters
//	removing cluster.bootstrap            two empty directories bootstrap a second cluster
//	keeping vector entries                a new directory never learns of a record that all others hold
//	checking a restarted directory        a rolled-back directory echoes, and no peer that knows better is asked
//	both majorities during a change       readers of the old list and writers of the new list do not meet
//	one list for each number              two lists take effect
//	one change at a time                  five members become two, whose majority is disjoint from the old one
//	void sets if one knows a later list   three of five read, although the other two have long been the list
//	reporting after learning of a list    a member reports its vector and then acknowledges under the old list
//	the new majority catching up          the new majority holds nothing
//	a full majority of the old list       two lists with the same number take effect
//	discarding echoes at a new list       an echo counts from before its sender had caught up
//	matching reports by their lists       two competing lists take effect under one number
//	yielding only to a rank as high       a list takes effect after the one that it competed with
//	both majorities for a withdrawal      the old list returns, although the cluster has moved two steps on
//	not counting a peer of a higher rank  a member that lags reads from a majority of a list that is long gone
//
// Majorities of member lists that differ by one name always overlap. Three rules in the table make it safe to change
// from any list to any other: both majorities, catching up and discarding echoes. The second round of I1, in which the
// witnesses confirm, is an extra safeguard. With five members and two lost disks, removing that round breaks nothing,
// provided that void sets of witnesses are still refused. A set is void if one of its members knows that another was
// replaced.
//
// The simulator also detects the removal of the rules W1 to I3, and a member list that takes effect at once (-run Bugs
// -sim.bugs). Two bugs are found only by the model: removing both safeguards of I1, and beginning a second change of
// the list before the first is in effect.
package model
