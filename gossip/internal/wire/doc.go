// Package wire defines the messages that members exchange, and their binary encoding.
//
// The package guarantees the following for any input:
//
//   - Every message has exactly one encoding. [Decode] accepts only bytes that [Message.Append] would produce.
//   - Decode never panics. It checks every length against a limit and against the remaining input before it
//     allocates, and it bounds timestamps and ages so that arithmetic on them cannot overflow.
//   - A decoded [Heartbeat] or [Leave] has a valid signature, and the signing key hashes to the sender's [Origin].
//
// Acknowledgements, batches and replies carry MACs instead of signatures. Decode does not check MACs, because it
// knows no keys: the receiver must use a [MACKey]. Encryption is left to package transport.
//
// Each node reads and writes [Version] and the version before it. The files in testdata/golden fix the bytes of
// both. Package gossip exports the message types under aliases, so their exported fields and methods are public API.
package wire
