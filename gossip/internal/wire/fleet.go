package wire

// Purpose says why a replica of a large fleet has sent a heartbeat. It is 0 in the heartbeats of all other nodes.
type Purpose uint64

const (
	// ForOthers marks an ordinary heartbeat whose sender needs none in return.
	ForOthers Purpose = iota + 1

	// AckRequest asks the receiver to acknowledge the sender's records up to Head.
	AckRequest

	// AckReply acknowledges the records that Views covers.
	AckReply
)

// SetPurpose adds a note with the purpose of b. The note stays in b.Answers after decoding.
func SetPurpose(b *Heartbeat, p Purpose) { b.addNote(notePurpose, 0, uint64(p)) }

// PurposeOf returns what SetPurpose has added to b, or 0.
func PurposeOf(b *Heartbeat) Purpose {
	for _, a := range b.Answers {
		if a.Origin == 0 && a.Epoch == notePurpose {
			return Purpose(a.N)
		}
	}
	return 0
}
