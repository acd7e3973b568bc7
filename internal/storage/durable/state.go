package durable

import (
	"time"

	"rescind"
	"rescind/internal/protocol/identity"
	"rescind/internal/protocol/progress"
)

// Position identifies a point in the records that one origin has accepted: the first Seq records of Epoch.
type Position = progress.Position

// Watermark states that this node holds all records of Origin up to Position.
type Watermark struct {
	Origin uint64
	Position
}

// Note is what the store keeps about a member in addition to its watermark. The gossip layer defines the values of
// Fate; the store does not interpret them.
type Note struct {
	Origin uint64
	Name   string
	Fate   uint8
	Epoch  uint64 // the member's epoch in its last message to this node
	Heard  rescind.Millis
	Leave  string // the member's signed leave announcement, or empty; not stored if 64 KiB or longer
}

// Identity identifies a data directory and its current epoch, which starts when the directory is opened.
type Identity struct {
	Origin uint64 // the data directory's ID, derived from Key; never 0

	// Key is generated when the data directory is created. A directory from a release without keys gets a key, and so a
	// new origin, when it is opened. It keeps its records and Previous, so that peers ask the new origin for the previous
	// epoch's records.
	Key identity.Key

	// Epoch is the stored epoch plus 1 or the Unix time in milliseconds, whichever is larger (see also BeginAbove). So a
	// data directory restored from an older copy does not reuse an epoch, provided that the clock has advanced.
	Epoch uint64

	// Previous holds the preceding epoch and the sequence number of this node's last durable record in that epoch. It is
	// zero in a new data directory.
	Previous Position

	// Complete is true if a node has ever become ready with this data directory, which then held all revocations. If it is
	// false, the directory may hold only part of an interrupted snapshot transfer. Directories from releases without this
	// flag count as complete.
	Complete bool

	// Founder is the ID of the open cluster that the data directory belongs to: the origin of the member that bootstrapped
	// the cluster. It is 0 if unknown.
	Founder uint64

	// Former is the origin that the data directory had before it got a key, or 0.
	Former uint64
}

// Clock is the stored state of the clock that decides when records expire. It keeps a node that starts with a wall
// clock far in the future from treating its records as expired. A new data directory has the zero value.
type Clock struct {
	// ExpiryTime is the time up to which records in memory have expired.
	ExpiryTime rescind.Millis

	// Waiting is a pending cutoff: records on disk that expire by then are deleted after a waiting period. Waited is how
	// long the node has run since that period began.
	Waiting rescind.Millis
	Waited  time.Duration

	// Trials encodes the forward jumps of the wall clock that the node does not trust yet. The store does not interpret
	// it.
	Trials string
}
