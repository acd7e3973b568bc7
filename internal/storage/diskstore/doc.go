// Package diskstore is the durable state of one node: its identity, its
// revocations and how far it has followed the other nodes.
//
// # Guarantees
//
// Once Commit has returned nil, the whole batch survives kill -9 and loss of power. Any other batch is stored either
// completely or not at all (but see Batch.Filling). A write merges with the stored value of its key instead of
// replacing it, so commits may overlap and finish in any order. Every Open starts an epoch that this data directory
// has not used, and stores that epoch before it returns. Drop deletes expired records one expiry bucket at a time. A
// record is never deleted early, and may stay for up to [BucketWidth] after its expiry, plus the wait for the next
// call of Drop.
//
// # Failures
//
//	what happens                         what the store does
//	a write or sync fails (EIO, ENOSPC)  this and every later Commit returns ErrFailed; reads and the process continue;
//	                                     every acknowledged batch is present after a restart
//	a file can't even be looked at       the same
//	no file can be opened (EMFILE,       Commit waits until the process has closed some, tries again, and says so
//	ENFILE)
//	power fails in mid-write             the torn end of the log is cut at the next Open; nothing acknowledged was in it
//	power fails between two changes to   Open succeeds, even on a file system that reorders such changes
//	directory entries
//	a bit flips in the log or manifest   Open returns ErrCorrupt; but for the log's last few bytes, see below
//	a table is damaged, cut or missing   Open or Load returns ErrCorrupt
//	the last write of the log or of the  this looks like a torn write, so Open discards the data, and this node loses
//	manifest turns to garbage, or a      the batches acknowledged in it. After Close, the log is empty
//	log file is deleted
//	the directory is an older copy       a new epoch, provided that the clock has moved past the newest epoch ever used
//	Pebble finds its own state broken    the process panics: there is no safe way on
//
// A failed sync is never repeated, because the kernel may have dropped the dirty pages and report success the second
// time (Rebello et al., "Can Applications Recover from fsync Failures?", USENIX ATC 2020). After the first failure no
// further write is begun: the data directory stays as a crash at that moment would have left it.
//
// # Cost
//
// A commit costs one fsync, which concurrent commits share. Writing a table during a snapshot transfer costs several.
// The store fills the log with zeros up to 256 KiB ahead. That makes a sync cheaper than on a file that grows
// (BenchmarkCommit), but the disk fills up 256 KiB sooner. Stats reports the disk usage. Old logs are deleted, because
// Pebble would otherwise keep up to seventeen for reuse, at 17.6 MiB each.
// Memory does not grow with the number of records: Pebble normally uses up to two memtables of Options.MemTable bytes
// (16 MiB), and a cache of 8 MiB.
//
// It is built on Pebble, the storage engine of CockroachDB: an LSM tree with
// group commit and checksums.
package diskstore
