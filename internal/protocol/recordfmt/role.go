package recordfmt

import "rescind"

// Role says what a record means to an operator. Every role takes capacity, replicates and reaches followers, and no
// check looks at it. The roles are ordered from the most to the least visible.
type Role uint8

const (
	// Deed is the role of a record that stands for what somebody did, such as a logout or a ban. Only these records
	// appear in counts and events.
	Deed Role = iota

	// Companion is the role of a record that completes a deed, or tracks a session's refreshes. Readers of the feed get
	// it, because it may refuse a token.
	Companion

	// Bookkeeping is the role of a record that Rescind stores for its own purposes. Of these, readers of the feed get
	// only the list's start time and its raises.
	Bookkeeping
)

// RoleOf returns the role of r as far as its times show it. The issuer's name may make the record less visible.
//
// A logout of a token, and the use of a one-time token, cover that token whenever it was issued. A record of the scope
// jti with a cutoff therefore counts as a companion: it narrows a logout, extends a user's logout to the times of the
// logins, or retires a refresh token.
func RoleOf(r rescind.Record) Role {
	_, isCounter := r.Counter()
	_, isUse := r.Use()
	hasCutoff := r.IssuedBefore != rescind.Ever && !isUse
	if isCounter || r.Digest.Scope() == rescind.ScopeJTI && hasCutoff {
		return Companion
	}
	return Deed
}
