package durable

import (
	"fmt"

	"rescind"
	"rescind/internal/protocol/recordfmt"
)

// MaxBatch bounds the records and the watermarks of one Batch, because Pebble
// holds a batch in memory and takes at most 4 GiB.
const MaxBatch = 1 << 20

// Batch is a set of changes that Commit makes durable together. Only the field Forget deletes stored data.
type Batch struct {
	// Records holds the revocations to store. The caller must first merge each record with the record that it already has
	// for the same digest. The store merges only within one expiry bucket, so a record that moves to a later bucket must
	// include the older version, which is deleted first.
	Records []rescind.Record

	// Own is the sequence number up to which this node's own records of the current epoch are stored, either in this batch
	// or in one that was committed successfully. 0 means unchanged.
	Own uint64

	// Complete marks the data directory as holding every revocation that existed when the node became ready. See
	// Identity.Complete.
	Complete bool

	// Filling indicates that the node is not ready and that a snapshot transfer may bring many more records. The store
	// then postpones compactions until a batch has Filling unset, Drop is called, or too many tables accumulate. Such a
	// batch is not atomic: a crash during Commit may store its records without its other fields.
	Filling bool

	Founder      uint64      // the cluster ID of an open cluster; 0 means unchanged
	Watermarks   []Watermark // the watermarks that have advanced
	MemberConfig []byte      // the encoded member configuration; nil means unchanged
	Notes        []Note      // each note replaces the stored note with the same origin
	Forget       []uint64    // origins whose watermark and note are deleted, even if this batch sets them
}

// Validate returns an error if b exceeds MaxBatch or contains an invalid record.
func (b Batch) Validate() error {
	if len(b.Records) > MaxBatch || len(b.Watermarks)+len(b.Notes)+len(b.Forget) > MaxBatch {
		return fmt.Errorf("a batch of %d records and %d positions of streams; %d are allowed",
			len(b.Records), len(b.Watermarks)+len(b.Forget), MaxBatch)
	}
	var form [recordfmt.Size]byte
	for _, r := range b.Records {
		if _, err := recordfmt.Decode(r.Append(form[:0])); err != nil {
			return fmt.Errorf("commit: %w", err)
		}
	}
	return nil
}
