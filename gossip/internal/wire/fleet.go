package wire

import (
	"crypto/sha256"
	"encoding/binary"

	"rescind"
)

// Purpose says why a replica of a large fleet has sent a heartbeat. It is 0 in the heartbeats of all other nodes.
type Purpose uint64

const (
	// ForOthers marks an ordinary heartbeat whose sender needs none in return.
	ForOthers Purpose = iota + 1

	// AckRequest asks the receiver to acknowledge the sender's records up to Head.
	AckRequest

	// AckReply acknowledges the records that Views covers.
	AckReply
)

// SetPurpose adds a note with the purpose of b. The note stays in b.Answers after decoding.
func SetPurpose(b *Heartbeat, p Purpose) { b.addNote(notePurpose, 0, uint64(p)) }

// PurposeOf returns what SetPurpose has added to b, or 0.
func PurposeOf(b *Heartbeat) Purpose {
	_, purpose := b.findNote(notePurpose)
	return Purpose(purpose)
}

// A quiet node has no peers, so its batches carry no MACs. A batch may have this one code in their place, which earlier
// releases take for the MAC of another receiver.
const replyWanted = 1

// AskForReply makes b ask each receiver for an AckReply. It replaces the MACs of b.
func AskForReply(b *Batch) { b.Codes = []uint64{replyWanted} }

// AsksForReply reports whether AskForReply has marked b.
func AsksForReply(b *Batch) bool { return len(b.Codes) == 1 && b.Codes[0] == replyWanted }

// Unlogged extends an AckReply to records that its sender has received only in batches. They follow the position in
// Heartbeat.Views. Earlier releases ignore it.
//
// Any holder of the cluster key can forge a batch. Checksum lets the records' author see whether the sender really has
// the author's records under these numbers.
type Unlogged struct {
	Last     uint64 // This is the sequence number of the last record.
	Checksum uint64
}

// ChecksumOf returns Unlogged.Checksum for the records.
func ChecksumOf(records []rescind.Record) uint64 {
	sum := sha256.Sum256(appendRecords(nil, records))
	return binary.BigEndian.Uint64(sum[:])
}

// SetUnlogged adds u to b as a note, which stays in b.Answers after decoding.
func SetUnlogged(b *Heartbeat, u Unlogged) { b.addNote(noteUnlogged, u.Last, u.Checksum) }

// UnloggedOf returns what SetUnlogged has added to b, or the zero value.
func UnloggedOf(b *Heartbeat) Unlogged {
	last, checksum := b.findNote(noteUnlogged)
	return Unlogged{Last: last, Checksum: checksum}
}
