// Package faults tests a cluster of real processes under real faults.
//
// A site has five members, two relays that follow them, a follower behind the
// relays, and a NATS server, each in a network namespace of its own. A client
// revokes and checks at all eight nodes over HTTP, through each node's loopback,
// which no fault touches. Meanwhile members and followers are killed and paused,
// links cut, thinned and slowed, a disk filled, and the NATS server killed and
// silenced. Afterwards a checker judges the history:
//
//   - Nothing that was acknowledged is lost.
//   - No node answered valid for a token whose revocation had been acknowledged
//     longer ago than the staleness that the node vouched for.
//   - A process that refused a token never accepted it again.
//   - After healing all nodes refuse everything revoked, and no token was ever
//     refused that nobody revoked.
//
// Tokens and their revocations expire after -faults.lifetime. So each is audited,
// which means checked at every node of the healed site, once half of that has
// passed. One token in 200 outlives the run and is audited at its end.
//
// # Entrances
//
// Three of four revocations name a token by its ID. The others are spread over
// every other route that logs out, the dashboard and the revoke command. A call
// counts as acknowledged only if its protocol reports success, or a receipt says
// that a member has the record. The client cannot reach polled events, restores
// and Go methods; TestLogouts in cmd/node covers those.
//
// # Kinds of site
//
//	open    an open cluster on disks
//	named   named members; the bound covers only what a majority has acknowledged
//	shared  members without disks, and one JetStream server that syncs every write
//
// A kill leaves the page cache alone, so these runs say nothing about power loss.
//
// # Resources
//
// All processes are killed at the beginning and at the end. In between, one member
// and one relay suffer every fault but kills and the full disk, and are sampled
// after each. The test fails if their descriptors or goroutines grow.
//
// Memory and disk are stated as least-squares slopes, and not judged. They can be
// flat only once records expire as fast as they come. So the slopes leave out
// the first half of the run, and with the shared log at least 65 minutes, since a
// node without a disk forgets nothing in its first hour. Those of too short a
// run are marked "warming up". Even then a disk follows a sawtooth. The
// shared log drops records by the hour. A member keeps lapsed records for six to
// twelve hours, and its write-ahead log grows until a memory table is full. Over
// less than a few teeth, the slope is that of a tooth, and not zero. Records that revoke sessions and subjects do
// not expire during the run, so they increase every slope.
//
// # Running it
//
// It needs root, iproute2 and iptables, and is skipped without them and unless
// it is told how long to take. It makes each fault once, which takes two to three
// minutes, and then random ones:
//
//	go test ./cluster/faults -v -run '^TestFaults$' -faults.for 3m
//	go test ./cluster/faults -v -run '^TestFaults$' -faults.for 4h -timeout 5h \
//		-faults.kinds open,named,shared -faults.gentle
//
// Several runs may share a machine. The log of each site ends with a row for a
// Markdown table.
//
// A run is named by -faults.seed, which it prints; it decides the order of
// faults and not, of course, what comes of them.
package faults
