package token

// This file dates a token by its auth_time. Revocations are compared with that date, and the start time of the list with
// the token's own time of issue.

import (
	"time"

	"rescind"
)

// dateByAuthTime moves Token.IssuedAt back to the login, if the claims c state an earlier one.
func (v *Verified) dateByAuthTime(c *claims, t *trusted) {
	isOfSessions := c.login != 0 && c.iat != 0 // dateByLogin has a more precise time.
	if c.authTime == 0 || t.IgnoreAuthTime || isOfSessions {
		return
	}

	login := t.latest(max(c.authTime, c.sessionIssued))
	if t.IssuedAtPrecision == time.Millisecond && !t.AuthTime && login%1000 == 0 {
		// Such an issuer has promised milliseconds only for iat, and its logouts do not wait for the next second.
		login = login.Add(time.Second - time.Millisecond)
	}
	if login < v.Token.IssuedAt {
		v.Token.IssuedAt, v.renewedAt = login, v.Token.IssuedAt
	}
}

// listedAt returns the time to compare with the start time of the list. A silent login keeps an auth_time from before
// that start, and would otherwise be refused again and again.
func (v *Verified) listedAt() rescind.Millis { return max(v.Token.IssuedAt, v.renewedAt) }

// check returns the verdict of c on the token.
func check(c Checker, v *Verified) rescind.Verdict {
	verdict := checkNames(c, v)
	mayRestOnStart := verdict == rescind.Predated || verdict == rescind.Unknown
	if v.renewedAt == 0 || !mayRestOnStart {
		return verdict
	}

	// The node's standing is read before its records, so that it never vouches for a lookup that has missed one.
	standing := c.Check(rescind.Token{IssuedAt: v.listedAt(), ExpiresAt: v.Token.ExpiresAt})
	if checkNames(c, v) == rescind.Revoked {
		return rescind.Revoked
	}
	return standing
}
