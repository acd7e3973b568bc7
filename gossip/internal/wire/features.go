package wire

// packFeatures returns b in its wire form. For a heartbeat, that is a copy whose list start time and notes are encoded
// as Answers.
func packFeatures(b Body) Body {
	beat, ok := b.(*Heartbeat)
	if !ok {
		return b
	}
	packed := *beat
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
		beat.unpackMemory()
		beat.unpackStanding()
		beat.unpackStore()
		beat.unpackTokens()
		beat.unpackPace()
	}
}
