// Package filter holds a node's unexpired revocations in memory, and checks tokens against them.
//
// Every check that starts after Add or Merge has returned finds the record, until the record expires. A check never
// finds a record that was not added. Checks never wait for a writer, a resize or a sweep, and allocate only to
// cache values that many tokens share. Records are never evicted.
//
// # A check
//
// The identifier is hashed with PMAC over AES-128, keyed with the cluster's secret, so that an attacker who can
// choose a sub cannot make it collide with another. This takes a few nanoseconds with the AES instructions of amd64
// and arm64; other processors use the standard library's AES. The hash selects a 32-byte block of a Bloom filter.
// The filter rules out all but 6 in 1,000 unrevoked identifiers, at the cost of one hash and one cache line. For
// the rest, an exact hash table decides.
//
// A token's jti, sid and sub are hashed together, and their cache lines are loaded in parallel. A negative result
// for its client_id, kid and issuer is cached until the next revocation in one of those scopes.
//
// # Memory
//
// A record takes about 27 bytes, including the Bloom filter and the sums. Its table entry has 20 bytes if it covers
// tokens regardless of their issue time, as revocations of tokens and sessions do, and 32 bytes otherwise. Tables
// are at most 7/8 full, and the filter uses 13 bits per record. Neither contains pointers, so the garbage collector
// does not scan them. Fuller tables would save about 4 bytes a record, but make checks and additions much slower.
//
// # How it changes
//
// The exact tables are split into 256 shards by the first byte of the digest. A writer inserts concurrently with
// readers. A shard that is full or holds expired records is rebuilt at the right size and published with an atomic
// pointer swap, so readers of the old copy are not disturbed. The single Bloom filter is replaced in the same way,
// but because it is large, each change rebuilds only a part of it ([Set.Add], [Set.Sweep]). There are no tombstones
// and no pauses, and memory is released as records expire.
//
// For anti-entropy, the set maintains sums of its records by expiry bucket and digest prefix; see [Set.SumRange].
//
// The package uses no clock, disk, network or goroutine: the caller passes the time. A clock that steps back only
// delays the sweep. The caller must make sure that a clock that steps forward does not delete unexpired records.
package filter
