package gossip

import (
	"slices"

	"rescind/internal/legacy"
)

// A node of a release that knows only the current digests would store legacy records (see package
// legacy), become ready, and accept the tokens that they revoke. So a message that carries such a
// record has legacyBit set in its version, and that node refuses it as of an unknown version. It
// still meets the members and learns what they hold, so it never counts itself as caught up.
//
// In a heartbeat's newest version, the same bit states that the sender reads such messages.
const legacyBit = 0x80

// legacyFlag returns legacyBit if b carries a legacy record, and else 0.
func legacyFlag(b Body) byte {
	found := false
	switch b := b.(type) {
	case *Batch:
		found = legacy.Any(b.Records)
	case *RangeReply:
		found = legacy.Any(b.Records)
	case *StateReply:
		found = legacy.Any(b.Records)
	case *Supply:
		found = legacy.Any(b.Records)
	case *Compare:
		found = slices.ContainsFunc(b.Parts, func(p Part) bool { return legacy.Any(p.Records) })
	}
	if found {
		return legacyBit
	}
	return 0
}

// packLegacy returns b as it travels: a heartbeat's ReadsLegacy is a bit of Newest.
func packLegacy(b Body) Body {
	beat, ok := b.(*Heartbeat)
	if !ok || !beat.ReadsLegacy {
		return b
	}
	packed := *beat
	packed.Newest |= legacyBit
	return &packed
}

// unpackLegacy undoes packLegacy in place.
func unpackLegacy(b Body) {
	if beat, ok := b.(*Heartbeat); ok {
		beat.ReadsLegacy = beat.Newest&legacyBit != 0
		beat.Newest &^= legacyBit
	}
}

// readsLegacy reports whether p's latest heartbeat states that p reads legacy records.
func (p *peer) readsLegacy() bool {
	if p.said == nil {
		return false
	}
	beat, ok := p.said.Body.(*Heartbeat)
	return ok && beat.ReadsLegacy
}
