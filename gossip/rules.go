package gossip

// This file states the rules that comments, the simulator and the model cite by label, and the protocol's known limits.
// Every other rule is in the comment of the type that applies it; doc.go lists the files.
//
// # Watermarks (vector.go)
//
//   - W1. A node acknowledges a watermark only if it has committed that watermark and holds the base.
//   - W2. An entry of the version vector never decreases, even after a new epoch or a restart.
//
// # Majorities of named members (internal/named/majority.go)
//
// With cluster.members, the cluster is a list of n names, and a majority is q = n/2 + 1 members, rounded down. Raft
// assumes that a member never loses its disk. These rules allow for a disk that is replaced or restored, so they need
// four more terms:
//
//   - An incarnation is one data directory that a name has had. It consists of a number and an origin.
//   - A directory is intact if it holds every record that its name has acknowledged as part of a majority. A member is
//     a voter if its directory is intact, and its peers have checked it for a rollback since it started.
//   - A set of members is void if one of them knows that another's directory has been replaced by a newer incarnation.
//     A void set is never a majority.
//   - The member configuration is the cluster's identity, the numbered list of names, and the known incarnation of each
//     member. Heartbeats and acknowledgements carry it.
//
// Writes and the staleness bound follow three rules:
//
//   - W3. A majority has stored a record when q voters have stored it, and their set is not void.
//   - R1. A heartbeat carries the whole version vector, and no entry is ever dropped.
//   - R2. A node sends a heartbeat at time s, and waits for echoes from q - 1 other voters whose set is not void. Once
//     the node holds everything in their vectors, its bound is now - s, because any two majorities overlap.
//
// # A new data directory (internal/named/recovery.go)
//
// A member with an empty directory may have forgotten records that it acknowledged, so it must recover them before it
// votes.
//
//   - I1. A new directory needs q other voters as witnesses, and their set must not be void. The witnesses store its
//     incarnation and report their vectors. The node fetches the records in those vectors. In a second round, the same
//     witnesses echo a later heartbeat, which shows that none of them has been replaced meanwhile.
//   - I2. The node first asks q other voters which incarnations of its name they know, and takes a number above all of
//     those. The node adopts what its witnesses know of other incarnations.
//   - I3. Until the second round ends, the new directory counts towards no majority, not even at its own node.
//   - I4. A list of one name grows to three in one step. The first member then suffices as the witness of a new name's
//     first directory, if the third member is reachable and its directory is not intact yet.
//
// A witness does not give a name to a new directory while it can still reach the name's old directory. A witness that
// has just started cannot tell, so it replaces no incarnation until 1.25 s after it has received its first heartbeat.
//
// # Overlapping changes of the list (internal/named/list.go and competing.go)
//
//   - L1. A voter holds one proposal for each number, and never lowers its number.
//   - L2. A node gives up its list only for one of at least the same rank (see memberList.rank), or for one that needs
//     the same majorities.
//   - L3. If a node's proposal lacks a majority, the node supersedes it under the next number. If a peer holds a
//     competing list that the node would adopt, the node proposes that list. If there is no such list and the proposal
//     leads away from the node's setting, the node proposes to return to the old list. The return needs a majority of
//     the withdrawn list too, unless the node knows that it never accepted that list.
//   - L4. A node does not count a peer of a higher rank, unless that peer has the same proposal or is one step ahead.
//
// By these rules, one list takes effect under each number, and the majorities of successive lists overlap. A proposal
// that supersedes others skips their numbers. The member configuration carries the count of skipped numbers in the
// field that otherwise holds the bootstrap vote.
//
// # Known limits
//
// A staleness bound can be too low in these cases:
//
//   - A third member lies about an unreachable origin's records. The next anti-entropy round repairs this. Readers of
//     the HTTP feed run no such rounds, so one that switches nodes meanwhile lacks the record until its next full load.
//   - A member returns to an open cluster and confirms logouts once one peer counts it. Other nodes miss its records
//     until they learn of the return.
//   - A named member is rolled back, and the first q - 1 peers that check it remember no later state. Or the member
//     catches up, and then restarts before the check. No rule can distinguish this from an ordinary restart, so follow
//     the restore procedure.
//   - A named member corrects the end of its previous epoch, and restarts again before its voters have fetched the
//     missing records. A node that learns of that restart before those voters can briefly lack what they acknowledged.
//   - A member starts from a copy of its directory that was made while its list had one name. It is a majority by
//     itself until it reaches a member that its setting names.
//   - A node of an open cluster crashes while recovering from an old copy of its directory.
//   - Replicas in memory are split into groups that consider each other gone.
//   - A node reads the shared log more than ten seconds late, and trusts a peer's position before it has read the copy
//     that replaces that peer's purged counters.
//   - The shared log has lost records, and one node trusts it again while another still writes back a dead origin's
//     record.
//
// Membership and readiness have these limits:
//
//   - If a second process takes the name of a stopped or partitioned member, witnesses never count the first directory
//     again. Empty it only while a majority of the others count each other. Two such cases among three members can
//     leave too few witnesses.
//   - A member of an open cluster that was down when another stopped keeps that member listed for Config.ForgetAfter,
//     unless a peer relays the Leave or, after a rollback to memory, still reports the departure.
//   - A removed member that restarts with the old list may keep reporting a change.
//   - After about 30 replaced directories, heartbeats outgrow a datagram and memberlist sends them by TCP.
//   - Joining nodes of an open cluster whose only source has died stay unready. If all of them restart, they become
//     ready with partial data. They do not wait for a member that died during their start, and then state no bound.
//   - A node whose snapshot download is stuck becomes ready through anti-entropy only when no record is in transit, and
//     may wait 20 minutes for a bucket to expire.
//
// A holder of the cluster key can disturb the membership in these ways; docs/internals/threat-model.md has its other
// attacks:
//
//   - It invents members up to Config.MaxMembers, which keeps new members out.
//   - It takes the name of a named member that is down, as a machine with a new disk would. The real member reports the
//     conflict when it returns.
//   - It keeps a starting named member from voting, if it also has another member's data directory.
//   - It answers once and disappears. An open cluster then counts it as an unreachable member for Config.ForgetAfter.
//
// Clocks and repair have these limits:
//
//   - Two lone nodes whose clocks differ by more than 30 s both answer 503.
//   - If all clocks are equally wrong for an hour, nodes accept that time.
//   - A replica in memory trusts the clock that it starts with, unless most of its peers contradict that clock.
//   - A node drops no expired record if its directory is replaced more often than hourly, or until it has caught up
//     with one of its known peers.
//   - Anti-entropy skips records in their last ten minutes, and members that lag by more than 4,096 records.
//   - A record that its origin sent but never committed stays in effect.
//   - After a member restarts, each peer that missed the end of its previous epoch downloads a snapshot.
//   - Several members may keep forwarding the same heartbeats between two that cannot reach each other.
//   - A node that starts from the shared log holds a withdrawn issuer's records for about ten seconds, even beyond
//     revocations.max.
