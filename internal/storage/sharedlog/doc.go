// Package sharedlog is the durable log that the nodes of a cluster share in
// place of disks of their own: a JetStream stream of batches.
//
// # Guarantees
//
// Once Commit has returned nil, a majority of the stream's replicas has acknowledged the batch. Load then finds the
// batch on every node, even if all nodes were killed in between. Any other batch may be stored completely, partly or
// later. That is harmless, because records merge. Load returns once it has read everything that was acknowledged
// before the call.
//
// Drop deletes expired records one expiry bucket at a time. A record is never deleted early, and may stay for up to
// [BucketWidth] after its expiry, plus the wait for the next call of Drop. No other record is deleted, except for the
// earlier values of a rescind.Counter, which Follow compacts. A full stream refuses new messages.
// If a node finds that records are missing anyway, it acknowledges nothing until a running node
// has written them back.
//
// # Who writes what
//
// A node writes only the records that it accepted, so the stream holds each record once rather than once per node.
// Every node also reads the stream, and so receives all durable records even if gossip does not reach it. A node
// writes its position only after all the records that the position covers.
//
// Each node periodically writes a mark, a message that states its position. When a node reads its own mark back, it
// holds everything that was acknowledged before it wrote the mark. A mark also states how many messages its author
// has written into each bucket. A reader that has seen fewer messages does not trust the mark's position.
//
// Marks travel in the stream itself, because only reading one back proves that everything before it has been read. A
// consumer's heartbeat does not: a server that lags behind its leader sends those too. Roll-up is off, because it would
// let one published message wipe the stream.
//
// A node without a disk has no identity to keep: each start is a new origin. Its
// marks carry its confirmed clock, so that the next node continues from there.
//
// # Failures
//
//	what happens                        what the log does
//	no server answers at the start      Load waits, and Trouble says why: the node is not ready
//	a permission, the version, a quota  the same, with a specific error for each; no unsuitable stream is created
//	or the domain is wrong
//	no server answers later             Commit tries on and Trouble says why; it returns once one answers
//	an answer gets lost                 the same message is sent again, and the stream keeps it once (Nats-Msg-Id)
//	the stream has another message      it is sent under another ID: only the same message counts
//	under that ID
//	the stream is full                  Commit tries on, Trouble wraps ErrFull: an operator has to raise the limit
//	a server is killed, one of three    another leads after some seconds
//	the node cannot read                ReadTrouble says why, Held grows stale, and commits go on
//	a message cannot be decrypted       it is skipped and counted. Otherwise anybody who may publish to the stream
//	                                    could keep every node from starting. Acknowledged messages can always be
//	                                    decrypted, and a wrong key is detected from the stream's metadata
//	the stream was made for another     Load returns durable.ErrOtherCluster
//	key or cluster name
//	the server comes back older, or     Trouble wraps ErrLost; Follow reads again from the beginning, and one
//	somebody removes messages           of the nodes that run writes back what is missing
//	the stream is deleted, or made      nobody writes to the new one by mistake: its subjects hold a random
//	again, under running nodes          name. Trouble says so; the nodes go on answering from memory
//	servers lose power                  nothing is lost if they sync each write, which NATS does not by
//	                                    default; Load returns ErrMayNotSync unless told that they do
//
// # Other users of the NATS account
//
// No permission lets a tenant of the account read or create a record. The permissions have these effects:
//
//   - Subscribe or consume: the tenant sees when and how much is revoked, and the hour of expiry. It can exhaust the
//     account's consumers, so that starting nodes wait.
//   - Publish to the log's subjects: the tenant can fill the stream, and logouts then get 503.
//   - Publish to _INBOX.>: the tenant can delay commits. Nodes notice a forged acknowledgement, and write again.
//   - Purge, delete messages or update the stream: running nodes notice within seconds, and write the records back.
//     The records are lost if all nodes stop first.
//   - Delete the stream: running nodes stop acknowledging, and the records are lost once all nodes have restarted.
//
// # Cost
//
// If all its records expire within one bucket, a commit is one message of 93 bytes plus 32 bytes per record.
// BenchmarkCommit measures it and compares it with the disk store.
package sharedlog
