package wire

// feedsOutdatedBit is Heartbeat.FeedsOutdated in the byte Heartbeat.Newest.
const feedsOutdatedBit = 0x20

// packFeatures returns b in its wire form. For a heartbeat, that is a copy whose FeedsOutdated is encoded as a bit of
// Heartbeat.Newest, and whose list start time and notes are encoded as Answers.
func packFeatures(b Body) Body {
	beat, ok := b.(*Heartbeat)
	if !ok {
		return b
	}
	packed := *beat
	if beat.FeedsOutdated {
		packed.Newest |= feedsOutdatedBit
	}
	packed.packPace() // This note is first, so that a release that does not know it still finds the others.
	packed.packTokens()
	packed.packStore()
	packed.packStanding()
	packed.packMemory()
	return &packed
}

// unpackFeatures undoes packFeatures in place.
func unpackFeatures(b Body) {
	if beat, ok := b.(*Heartbeat); ok {
		beat.FeedsOutdated = beat.Newest&feedsOutdatedBit != 0
		beat.Newest &^= feedsOutdatedBit
		beat.unpackMemory()
		beat.unpackStanding()
		beat.unpackStore()
		beat.unpackTokens()
		beat.unpackPace()
	}
}
