package dashboard

import (
	"fmt"
	"strings"

	"rescind"
)

// resultOf says in words what the confirmed plan p has done.
func resultOf(p Plan, done Revoked) string {
	id, issuer := fmt.Sprintf("%q", short(p.Revocation.ID, 80)), short(p.Revocation.Issuer, 80)
	user, until := "The user "+id+" of "+issuer, showTime(done.ExpiresAt)
	switch scope := p.Revocation.Scope; {
	case p.Action == Suspend:
		return fmt.Sprintf("%s is suspended until %s.", user, showTime(done.IssuedBefore))
	case p.Action == Reinstate:
		return user + " is not suspended, and can log in."
	case scope == rescind.ScopeSub:
		return fmt.Sprintf("%s is logged out on every device: tokens issued up to %s are rejected.",
			user, showTime(done.IssuedBefore))
	case scope == rescind.ScopeIss:
		return fmt.Sprintf("All users of %s are logged out: tokens issued up to %s are rejected.",
			issuer, showTime(done.IssuedBefore))
	case scope == rescind.ScopeSID:
		return fmt.Sprintf("The session %s of %s has ended.", id, issuer)
	case scope == rescind.ScopeClientID:
		return fmt.Sprintf("All tokens of the client %s of %s are rejected until %s.", id, issuer, until)
	case scope == rescind.ScopeKID:
		return fmt.Sprintf("All tokens that %s signed with the key %s are rejected until %s.", issuer, id, until)
	case strings.HasPrefix(p.Revocation.ID, rescind.DerivedIDPrefix): // The token has no jti.
		return fmt.Sprintf("This token of %s is rejected. The user's other tokens still work.", issuer)
	}
	return fmt.Sprintf("The token %s of %s is rejected. The user's other tokens still work.", id, issuer)
}
