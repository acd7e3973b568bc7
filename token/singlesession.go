package token

import (
	"cmp"

	"rescind"
	"rescind/token/internal/checkers"
	"rescind/token/internal/names"
)

var errSignedInElsewhere = refuse(ErrSignedInElsewhere, "revocation", "a later login has ended the token's session")

// displacedByLogin reports whether a revoked token has ended only because a later login allowed a single session.
func (v *Verified) displacedByLogin(c Checker) bool {
	t := v.Token
	if !v.issuer.AuthTime || t.Subject == "" {
		return false
	}
	revoked := func(id string, at rescind.Millis) bool {
		return c.Check(rescind.Token{Issuer: t.Issuer, ID: id, IssuedAt: at}) == rescind.Revoked
	}
	displaced := v.onePerClient && revoked(names.ClientSessionID(t.Subject, t.ClientID), t.IssuedAt) ||
		revoked(names.DisplacedID(t.Subject), t.IssuedAt)
	if !displaced || revoked(names.LoginsID(t.Subject), cmp.Or(v.loginAt, t.IssuedAt)) {
		return false
	}
	t.Subject = ""
	return c.Check(t) != rescind.Revoked // This looks up the token's ID, session, client, key and issuer.
}

// surviveLogins moves the issue time of a one-time token past the logins that have ended its subject's sessions, so
// that an emailed link still works after a login. Such a login revokes the subject and records its cutoff under
// names.DisplacedID. The token keeps its issue time if any logout covers it, if it belongs to a session, which the login
// has ended, or if it predates the list, which may have forgotten its use.
func (v *Verified) surviveLogins(c Checker, loginAt rescind.Millis) {
	t := v.Token
	if t.Session != "" {
		return
	}
	revoked := func(id string, at rescind.Millis) bool {
		return c.Check(rescind.Token{Issuer: t.Issuer, ID: id, IssuedAt: at}) == rescind.Revoked
	}
	// A login stores names.LinksID first, so it must be read last.
	displaced := checkers.Cutoff(c, rescind.Token{Issuer: t.Issuer, ID: names.DisplacedID(t.Subject)}, v.at)
	if displaced < t.IssuedAt {
		return
	}
	if revoked(names.LoginsID(t.Subject), loginAt) || revoked(names.LinksID(t.Subject), t.IssuedAt) {
		return
	}
	t.ID, t.Subject = "", "" // What remains is the client, the key, the issuer and the time of issue.
	if verdict := c.Check(t); verdict == rescind.Valid || verdict == rescind.Stale {
		v.Token.IssuedAt = displaced + 1
	}
}
