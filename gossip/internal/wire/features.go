package wire

// A heartbeat announces its sender's features in the upper bits of the Newest byte. Earlier releases only test
// whether that byte is below their own version, so they treat the sender as a node of a later version.
const (
	readsLegacyBit         = legacyBit
	enforcesSuspensionsBit = 0x40
	feedsOutdatedBit       = 0x20
)

// feature ties a field of a Heartbeat to its bit.
type feature struct {
	bit   byte
	field *bool
}

func (b *Heartbeat) features() [3]feature {
	return [...]feature{
		{readsLegacyBit, &b.ReadsLegacy},
		{enforcesSuspensionsBit, &b.EnforcesSuspensions},
		{feedsOutdatedBit, &b.FeedsOutdated},
	}
}

// packFeatures returns b in its wire form, in which the features of a heartbeat are bits of Newest.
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
	return &packed
}

// unpackFeatures undoes packFeatures in place.
func unpackFeatures(b Body) {
	if beat, ok := b.(*Heartbeat); ok {
		for _, f := range beat.features() {
			*f.field = beat.Newest&f.bit != 0
			beat.Newest &^= f.bit
		}
	}
}
