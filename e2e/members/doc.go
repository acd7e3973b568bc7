// Package members tests a cluster of real processes under real faults.
//
// The test deployment, called a site, has five members, two relays that follow them, a follower behind the relays, and
// a NATS server. Each runs in its own network namespace. A client revokes and checks tokens at all eight nodes over
// HTTP. It connects through each node's loopback interface, which no fault affects. Meanwhile the test kills and pauses
// members and followers, cuts links, adds packet loss and delay, fills a disk, and kills or silences the NATS server.
// The judge hears every answer, and so verifies these properties:
//
//   - No acknowledged revocation is lost.
//   - Every node kept its staleness bound: it never accepted a token whose revocation was acknowledged longer ago than
//     the bound that the node reported.
//   - A process that refused a token never accepted it again.
//   - Once the faults are repaired, all nodes refuse every revoked token. No node ever refused a token that was not
//     revoked.
//
// Tokens and their revocations expire after -faults.lifetime, so the test cannot wait until the end to verify them. It
// audits each token once half of its lifetime has passed, by checking it at every node while no fault is active. One
// token in 200 outlives the run and is audited at the end.
//
// # Ways to revoke
//
// Three out of four revocations name a token by its ID. The rest are spread over the other logout routes, the dashboard
// and the revoke command. A revocation counts as acknowledged only if the route reports success, or if a receipt says
// that a member has stored it. The client cannot revoke through polled events, restored backups or the Go methods;
// TestLogouts covers those.
//
// # Kinds of site
//
//	open    an open cluster on disks
//	named   named members; the bound covers only what a majority has acknowledged
//	shared  members without disks, and one JetStream server that syncs every write
//
// Killing a process does not discard the operating system's page cache, so these runs do not test power loss.
//
// # Resources
//
// The test kills all processes at the beginning and at the end of a run. In between, one member and one relay keep
// running, so that leaks can accumulate. These two suffer every fault except kills and the full disk, and their
// resource use is sampled after each fault. The test fails if their file descriptors or goroutines grow.
//
// The growth of memory and disk use is reported as a least-squares slope, but cannot fail the test. Usage levels off
// only once records expire as fast as they arrive, so the slopes exclude the first half of the run. With the shared log
// they exclude at least the first 65 minutes, because a node without a disk deletes nothing in its first hour. If the
// run is too short, its slopes are marked "warming up".
//
// Even after warming up, disk use follows a sawtooth. The shared log deletes records once an hour. A member keeps
// expired records for six to twelve hours, and its write-ahead log grows until a memtable is full. A run that spans
// only a few of these cycles therefore shows a slope other than zero. Revocations of sessions and subjects do not
// expire during the run, so they increase every slope.
//
// # Running it
//
// The test needs root, iproute2, iptables and nftables, and is skipped without them. It is also skipped unless
// -faults.for sets its duration. It injects each fault once, which takes two to three minutes, and then injects
// random faults:
//
//	go test -C e2e ./members -v -run '^TestFaults$' -faults long -faults.for 3m
//	go test -C e2e ./members -v -run '^TestFaults$' -faults long -faults.for 4h -timeout 5h \
//		-faults.kinds open,named,shared -faults.gentle
//
// Several runs may share a machine. The log of each site ends with a row for a
// Markdown table.
//
// Each run prints its -faults.seed. The seed determines the order of the faults, but not their outcome.
package members
