package token

import (
	"rescind"
	"rescind/token/internal/names"
)

// surviveLogins dates a one-time token after the logins that have ended its subject's sessions,
// so that a link in a mail still works after a login. Such a login revokes the subject and states its cutoff under
// names.DisplacedID. The token keeps its date if any logout covers it, or if it belongs to a session, which the
// login has ended.
func (v *Verified) surviveLogins(c Checker, loginAt rescind.Millis) {
	t := v.Token
	if t.Session != "" {
		return
	}
	revoked := func(id string, at rescind.Millis) bool {
		return c.Check(rescind.Token{Issuer: t.Issuer, ID: id, IssuedAt: at}) == rescind.Revoked
	}
	// A login stores names.LinksID first, so it must be read last.
	displaced := names.Cutoff(c, rescind.Token{Issuer: t.Issuer, ID: names.DisplacedID(t.Subject)}, v.at)
	if displaced < t.IssuedAt {
		return
	}
	if revoked(names.LoginsID(t.Subject), loginAt) || revoked(names.LinksID(t.Subject), t.IssuedAt) {
		return
	}
	if t.ID, t.Subject = "", ""; c.Check(t) != rescind.Revoked { // by its client, key or issuer
		v.Token.IssuedAt = displaced + 1
	}
}
