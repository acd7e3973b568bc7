package wire

// A heartbeat announces its sender's features in the upper bits of the byte Heartbeat.Newest, which holds the sender's
// newest protocol version. Every node sets ReadsLegacy, EnforcesSuspensions and ReadsCounters, because a member of
// release 0.13 needs them. Without the second, that member refuses every suspension.
const (
	readsLegacyBit         = legacyBit
	enforcesSuspensionsBit = 0x40
	feedsOutdatedBit       = 0x20
	readsCountersBit       = 0x10
)

// feature ties a field of a Heartbeat to its bit.
type feature struct {
	bit   byte
	field *bool
}

func (b *Heartbeat) features() [4]feature {
	return [...]feature{
		{readsLegacyBit, &b.ReadsLegacy},
		{enforcesSuspensionsBit, &b.EnforcesSuspensions},
		{feedsOutdatedBit, &b.FeedsOutdated},
		{readsCountersBit, &b.ReadsCounters},
	}
}

// packFeatures returns b in its wire form. For a heartbeat, that is a copy whose feature fields are encoded as bits of
// Heartbeat.Newest, and whose list start time and notes are encoded as Answers.
func packFeatures(b Body) Body {
	beat, ok := b.(*Heartbeat)
	if !ok {
		return b
	}
	packed := *beat
	for _, f := range beat.features() {
		if *f.field {
			packed.Newest |= f.bit
		}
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
		for _, f := range beat.features() {
			*f.field = beat.Newest&f.bit != 0
			beat.Newest &^= f.bit
		}
		beat.unpackMemory()
		beat.unpackStanding()
		beat.unpackStore()
		beat.unpackTokens()
		beat.unpackPace()
	}
}
