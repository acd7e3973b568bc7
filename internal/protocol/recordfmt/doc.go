// Package recordfmt defines the bits and bytes of digests and records, for the code that creates, stores and sends
// them. Users of package rescind need none of it. The protocols of members and of followers both decode their
// messages with [Reader].
//
// This package is not for applications, which use [rescind/guard].
//
// # Ranges
//
// Records are ordered by expiry bucket and digest. Two nodes find where their sets differ by comparing the sums of
// ever smaller ranges of that order (Meyer, "Range-Based Set Reconciliation", 2023).
//
// # Decisions
//
// A [Decision] is a suspension or a reinstatement, stored in an ordinary record.
//
// A decision has a stamp, which orders it among the subject's decisions, and an end time. It refuses the subject's
// tokens that were issued up to the end time. A check therefore needs no clock, and tokens issued before a suspension
// ends stay refused afterwards, as after a logout. A later decision can move the end time earlier or later.
//
// A decision's record has the scope sub. Its IssuedBefore holds the stamp in the upper 42 bits and the end in the
// lower 21. Records merge by maximum, so the greater stamp wins and brings its own end. Releases that know nothing
// of decisions store, compare and relay such a record like any other, and never look its digest up.
//
// The record's digest differs from the subject's in one of the issuer bits, which the Bloom filter does not read.
// So the one Bloom lookup for a token's subject also reveals the subject's decisions.
//
// # The creation record
//
// Each list holds one record that says when it was created, and since when it knows every revocation; see [Creation].
// It changes no format number, and the data of releases up to 0.13 lacks it.
//
// A list also holds one record for each time that its token lifetime has grown; see [Raise].
//
// # Legacy records
//
// Legacy records are the records that release 0.1 stored, under digests
// that it derived with another key (label 3 instead of 4) and that have no issuer bits.
//
// A digest cannot be turned into the current digest of its identifier. So a node looks tokens up
// under both digests for as long as it holds a legacy record.
//
// Code that reads data of release 0.1 passes each record through [ToLegacy], which puts one
// reserved value into the issuer bits. From then on a legacy record identifies itself, in a data
// directory, a message, a backup or the feed, and replicates and expires like any other record.
// The reserved value keeps the withdrawal of an issuer from matching a legacy record by chance.
// A node learns from the records themselves when the last legacy record expires, so there is
// no separate flag that could be lost, or arrive later than the records.
//
// Software that knows only the current digest would accept the tokens that these records revoke.
// So no format or protocol lets such software load them:
//
//   - A data directory or shared log has format 2 while it holds one. A directory's conversion replaces the key check
//     last, and is repeated after a crash.
//   - A message that carries one sets bit 7 of its version, and heartbeats announce support. A restore or bootstrap
//     with legacy records is refused while a needed member lacks it.
//   - A parent refuses followers below version 4, and the feed answers 503 to readers that do not ask for the legacy
//     key.
//
// # Stored formats
//
// A record is digest 16, issued-before 8, expires-at 8, with times in milliseconds. The digest holds 93 bits of a keyed
// hash, 32 bits that identify the issuer, and the scope. Records with the same digest merge by maximum.
//
//	data               format  with legacy records  location of the number
//	data directory     1       2                    the first 8 bytes under the key "m"
//	shared log         1       2                    the metadata rescind-format, absent in format 1
//	member's backup    1       3                    the byte after the magic
//	follower's backup  2       4                    the byte after the magic
//
// Each also holds a key check: the first 16 bytes of the SHA-256 of the digest key. A node reports an unknown format
// and leaves the data unchanged.
//
// Counters do not change the version number of any stored format. Older releases keep counters in data directories and
// backups like any record. In the shared log, they skip the counters' messages as unreadable, and leave them in place.
package recordfmt
