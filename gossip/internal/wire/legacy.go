package wire

import (
	"slices"

	"rescind/internal/recordfmt"
)

// legacyBit is set in the version byte of every message that carries a legacy record, which is a record with a digest
// of Rescind's first release (see package recordfmt).
//
// Some releases know only the current digests. Such a node would store legacy records, become ready, and still accept
// the tokens that they revoke. The bit makes the node reject the message as an unknown version instead. Its peers'
// heartbeats still show that it lacks records, so it never considers itself caught up.
//
// In Heartbeat.Newest, the same bit announces that the sender can read such messages.
const legacyBit = 0x80

// legacyFlag returns legacyBit if b carries a legacy record, and 0 otherwise.
func legacyFlag(b Body) byte {
	found := false
	switch b := b.(type) {
	case *Batch:
		found = recordfmt.AnyLegacy(b.Records)
	case *RangeReply:
		found = recordfmt.AnyLegacy(b.Records)
	case *StateReply:
		found = recordfmt.AnyLegacy(b.Records)
	case *Supply:
		found = recordfmt.AnyLegacy(b.Records)
	case *Compare:
		found = slices.ContainsFunc(b.Parts, func(p Part) bool { return recordfmt.AnyLegacy(p.Records) })
	}
	if found {
		return legacyBit
	}
	return 0
}
