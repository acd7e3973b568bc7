package revoke

import (
	"rescind"
	"rescind/token"
)

// InList returns the revocations that the caller makes before rev.
//
// Deprecated: Use [token.Verified.Companions].
func InList(v *token.Verified, rev rescind.Revocation) []rescind.Revocation { return v.Companions(rev) }
