package wire

import (
	"slices"

	"rescind/internal/protocol/recordfmt"
)

// legacyBit is set in the version byte of every message that carries a legacy record. A legacy record identifies tokens
// by the digest format of release 0.1 (see package recordfmt).
//
// Some releases look up tokens only in the current digest format. A node of such a release would store legacy records
// and become ready, but would still accept the tokens that those records revoke. The bit prevents this, because that
// node sees an unknown version and rejects the message. Heartbeats keep showing the node that it lacks records, so it
// never considers itself caught up.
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
