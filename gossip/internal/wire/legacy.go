package wire

import (
	"slices"

	"rescind/internal/recordfmt"
)

// A node of a release that knows only the current digests would store legacy records (see package
// legacy), become ready, and accept the tokens that they revoke. So a message that carries such a
// record has legacyBit set in its version, and the older node rejects the version as unknown.
// That node still learns from heartbeats what the members hold, so it never considers itself caught up.
//
// In a heartbeat's newest version, the same bit states that the sender reads such messages.
const legacyBit = 0x80

// legacyFlag returns legacyBit if b carries a legacy record, and else 0.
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
