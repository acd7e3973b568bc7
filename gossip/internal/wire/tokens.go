package wire

import (
	"time"

	"rescind"
)

// TokenSettings describes the tokens that a node accepts. The zero value means that the node announces none.
type TokenSettings struct {
	Lifetime time.Duration // the maximum token lifetime, in whole milliseconds
	Secrets  uint64        // fingerprints of the secrets that verify tokens; the protocol does not interpret them
}

func (b *Heartbeat) packTokens() {
	if ms := b.Tokens.Lifetime.Milliseconds(); ms > 0 {
		b.addNote(noteTokens, uint64(ms), b.Tokens.Secrets)
	}
}

func (b *Heartbeat) unpackTokens() {
	switch ms, secrets, ok := b.takeNote(noteTokens); {
	case !ok:
	case ms == 0 || ms > uint64(rescind.MaxLifetimeLimit.Milliseconds()):
		b.addNote(noteTokens, ms, secrets) // A relayed heartbeat must still match its signature.
	default:
		b.Tokens = TokenSettings{time.Duration(ms) * time.Millisecond, secrets}
	}
}
