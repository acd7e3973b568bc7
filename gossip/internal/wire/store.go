package wire

import (
	"slices"

	"rescind"
)

// packStore adds the note of a sender that has JoinsMemory. Its values are TookOver and ListStart.
func (b *Heartbeat) packStore() {
	var tookOver uint64
	if b.TookOver {
		tookOver = 1
	}
	if b.JoinsMemory {
		b.addNote(noteStore, tookOver, uint64(b.ListStart))
	}
}

func (b *Heartbeat) unpackStore() {
	switch tookOver, start, ok := b.takeNote(noteStore); {
	case !ok:
	case b.InMemory || tookOver > 1 || start > uint64(MaxClock):
		b.addNote(noteStore, tookOver, start) // A relayed heartbeat must still match its signature.
	default:
		b.JoinsMemory, b.TookOver, b.ListStart = true, tookOver == 1, rescind.Millis(start)
	}
}

// SetColdStart adds a note with the cold start of the sender's list, unless that is 0; see package gossip. Unlike the
// other notes, this one has no field, and stays in b.Answers after decoding.
func (b *Heartbeat) SetColdStart(at rescind.Millis) {
	if at != 0 {
		b.addNote(noteColdStart, 0, uint64(at))
	}
}

// ColdStart returns the time that SetColdStart has added to b, or 0.
func (b *Heartbeat) ColdStart() rescind.Millis {
	for _, a := range b.Answers {
		if a.Origin == 0 && a.Epoch == noteColdStart && a.N <= uint64(MaxClock) {
			return rescind.Millis(a.N)
		}
	}
	return 0
}

// SetUsedDisk adds a note which says that the sender is starting from a disk that holds a list. Such a sender has no
// cold start yet, so the note takes the place of that one, and also stays in b.Answers.
func (b *Heartbeat) SetUsedDisk() { b.addNote(noteUsedDisk, 0, 1) }

// HasUsedDisk reports whether b has the note of SetUsedDisk.
func (b *Heartbeat) HasUsedDisk() bool {
	return slices.ContainsFunc(b.Answers, func(a Answer) bool { return a.Origin == 0 && a.Epoch == noteUsedDisk })
}

// packPace adds the note in which a sender with storage announces Patient and Slowdown.
func (b *Heartbeat) packPace() {
	if pace := b.pace(); pace != 0 && !b.InMemory {
		b.addNote(notePace, 0, pace)
	}
}

func (b *Heartbeat) unpackPace() {
	switch unused, pace, ok := b.takeNote(notePace); {
	case !ok:
	case b.InMemory || unused != 0 || pace == 0 || pace > maxPace:
		b.addNote(notePace, unused, pace) // A relayed heartbeat must still match its signature.
	default:
		b.setPace(pace)
	}
}
