// Package recordfmt defines the bits and bytes of digests and records, for the code that creates, stores and sends
// them. Users of package rescind need none of it. The protocols of members and of followers both decode their
// messages with [Reader].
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
// # Legacy records
//
// Legacy records are the records that the first release stored, under digests
// that it derived with another key (label 3 instead of 4) and that have no issuer bits.
//
// A digest cannot be turned into the current digest of its identifier. So a node looks tokens up
// under both digests for as long as it holds a legacy record.
//
// Code that reads data of the first release passes each record through [ToLegacy], which puts one
// reserved value into the issuer bits. From then on a legacy record identifies itself, in a data
// directory, a message, a backup or the feed, and replicates and expires like any other record.
// The reserved value keeps the withdrawal of an issuer from matching a legacy record by chance.
// A node learns from the records themselves when the last legacy record expires, so there is
// no separate flag that could be lost, or arrive later than the records.
//
// Software that knows only the current digest would accept the tokens that these records revoke.
// So no format or protocol lets such software load them: see the callers of [IsLegacy], and
// "Legacy records" in docs/protocol.md.
package recordfmt
