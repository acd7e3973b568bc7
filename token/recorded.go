package token

import (
	"rescind"
	"rescind/internal/tokens/issuernames"
)

// Recorded is what a node knows of the other programs on its list: a member from rescind_settings, and a follower from
// its parent. Each function may be nil, and must be safe for concurrent use.
type Recorded struct {
	// NamesOf returns the names that matter to an administrator's request about issuer. It may read the database.
	NamesOf func(issuer string) issuernames.Names

	// Harmless returns issuer names that the node's settings lack, and whose records need no warning. It does no I/O.
	// It is nil at a follower, which cannot tell a script's copies from the records of a former name, and in a command.
	Harmless func() []string

	// Readers returns the settings of the other programs that must find the logout of a token with this iss. isVouched
	// means that the application has verified the token. Only a guard with a database sets it.
	Readers func(iss string, isVouched bool) ([]TrustedIssuer, error)

	// CheckParentLooksUp returns an error if the parent does not look tokens up by the name in the key. Only a follower
	// sets it.
	CheckParentLooksUp func(rescind.Key) error
}

// SetRecorded replaces what the verifier knows of the other programs. A guard and the server call it when their node
// has started.
func (v *Verifier) SetRecorded(r Recorded) { v.recorded.Store(&r) }

// Recorded returns the argument of the latest SetRecorded, or else the zero value.
func (v *Verifier) Recorded() Recorded {
	if r := v.recorded.Load(); r != nil {
		return *r
	}
	return Recorded{}
}
