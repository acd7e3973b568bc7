package token

// This file computes a token's time of issue, which decides whether a "log out everywhere" covers the token.

import (
	"encoding/json/jsontext"
	"slices"
	"time"

	"rescind"
	"rescind/token/internal/jws"
	"rescind/token/internal/strict"
)

// setIssued applies IssuedAtClaim to c.Iat. It then sets c.issued, the time of issue that revocations are compared
// with: iat corrected by IssuedAtOffset or, for a token without iat, exp minus the configured lifetime.
func (t *trusted) setIssued(c *claims, payload jsontext.Value) error {
	if value := t.issuedAtValue(payload); value != nil {
		at, flaw := strict.ClaimTime(value)
		if !t.tolerates(flaw) {
			return jws.RefuseValue(t.IssuedAtClaim, "the claim with the time of issue", flaw)
		}
		if at != 0 && (c.Iat == 0 || at < c.Iat) { // The earlier time wins, so the setting revives no revoked token.
			c.Iat, c.isIatRenamed = at, true
		}
	}

	isAccess := slices.Contains(t.types, c.typ)
	c.issued = c.Iat
	switch {
	case c.Iat != 0 && c.Login != 0: // Package sessions does not backdate its tokens.
	case c.Iat != 0 && (isAccess || c.typ == TypeRefresh):
		c.issued = c.Iat.Add(t.IssuedAtOffset)
	case c.Iat == 0 && c.Exp != 0 && isAccess && t.AccessLifetime != 0:
		c.issued = max(c.Exp.Add(-t.AccessLifetime), 0)
	case c.Iat == 0 && c.Exp != 0 && c.typ == TypeRefresh && t.RefreshLifetime != 0:
		c.issued = max(c.Exp.Add(-t.RefreshLifetime), 0)
	}
	return nil
}

func (t *trusted) issuedAtValue(payload jsontext.Value) jsontext.Value {
	if t.IssuedAtClaim == "" {
		return nil
	}
	return strict.FindClaim(payload, t.IssuedAtClaim)
}

// latest returns the last moment at which a token with this iat may have been issued, given that the issuer rounds
// iat down to IssuedAtPrecision.
func (t *trusted) latest(iat rescind.Millis) rescind.Millis {
	unit := rescind.Millis(t.IssuedAtPrecision / time.Millisecond)
	if unit <= 1 || iat == 0 || iat%unit != 0 {
		return iat
	}
	return iat + unit - 1
}

// dateByAuthTime moves Token.IssuedAt back to auth_time if that is earlier, so that a "log out everywhere" also covers
// the tokens that an older login gets by refreshing. It keeps the token's own time of issue in v.renewedAt.
func (v *Verified) dateByAuthTime(c *claims, t *trusted) {
	isOfSessions := c.Login != 0 && c.Iat != 0 // For a token of package sessions, dateByLogin has a more precise time.
	if c.AuthTime == 0 || t.IgnoreAuthTime || isOfSessions {
		return
	}

	login := t.latest(max(c.AuthTime, c.SessionIssued))
	onlyIatHasMillis := t.IssuedAtPrecision == time.Millisecond && !t.AuthTime
	if onlyIatHasMillis && login%1000 == 0 {
		// auth_time may be rounded down, and this issuer's logouts do not wait for the next second. Assume the end of
		// the second, or a login just after a logout would be refused.
		login = login.Add(time.Second - time.Millisecond)
	}
	if login < v.Token.IssuedAt {
		v.Token.IssuedAt, v.renewedAt = login, v.Token.IssuedAt
	}
}

// listedAt returns the token's own time of issue, even if Token.IssuedAt is its auth_time. The start of the revocation
// list is compared with this time. A silent login keeps an auth_time from before that start, so its user could
// otherwise never get a valid token.
func (v *Verified) listedAt() rescind.Millis { return max(v.Token.IssuedAt, v.renewedAt) }
