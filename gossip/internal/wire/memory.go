package wire

import (
	"slices"

	"rescind"
)

// The encoding of a heartbeat has no fields for Heartbeat.InMemory and Heartbeat.ListStart. They travel as the last
// entry of Heartbeat.Answers, with origin 0 and epoch 0. The entry's number is ListStart plus 1. Releases that lack
// the two fields ignore the entry.

// packMemory adds the entry for InMemory and ListStart to b.Answers, if InMemory is set.
func (b *Heartbeat) packMemory() {
	if b.InMemory {
		b.Answers = append(slices.Clip(b.Answers), Answer{N: uint64(b.ListStart) + 1})
	}
}

// unpackMemory undoes packMemory.
func (b *Heartbeat) unpackMemory() {
	if len(b.Answers) == 0 {
		return
	}
	last := len(b.Answers) - 1
	if a := b.Answers[last]; a.Origin == 0 && a.Epoch == 0 && 0 < a.N && a.N <= uint64(MaxClock) {
		b.InMemory, b.ListStart = true, rescind.Millis(a.N-1)
		b.Answers = append([]Answer(nil), b.Answers[:last]...)
	}
}
