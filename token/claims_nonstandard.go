package token

// This file turns a library's token into the canonical one. The settings of TrustedIssuer that describe an issuer's
// claims are applied here, once for each token, so that the rest of the verifier sees only standard claims.
// names.go applies the settings that name the session, subject and client.

import (
	"encoding/json/jsontext"
	"slices"
	"strconv"
	"time"

	"rescind"
	"rescind/token/internal/jws"
	"rescind/token/internal/strict"
)

// canonicalize rewrites c, the claims of a token that t has signed. typ is the type in the token's header.
func (t *trusted) canonicalize(c *claims, typ string, payload jsontext.Value) error {
	t.classify(c, typ, payload)
	return t.date(c, payload)
}

// admitForms refuses claims in non-standard forms that the settings of t do not allow. t is nil if no trusted issuer
// matches the token.
func (t *trusted) admitForms(c *jws.Claims) error {
	for _, f := range c.Flawed {
		if isAdmitted := t != nil && (t.tolerates(f.Flaw) || t.ignores(f.Name, c)); !isAdmitted {
			return f.Refusal()
		}
	}

	switch {
	case c.NonStandard != nil && (t == nil || !t.LenientClaims):
		return c.NonStandard
	case c.CompositeSub != nil && (t == nil || t.SubjectClaim == ""):
		return c.CompositeSub
	}
	return nil
}

// ignores reports whether the claim name of c has no say under the settings of t. Its value then refuses no token.
// Package jws must list each such claim as ignorable. Its readers of cnf and status refuse no well-formed value.
func (t *trusted) ignores(name string, c *jws.Claims) bool {
	switch name {
	case "auth_time":
		return t.IgnoreAuthTime
	case "aud":
		return t.AllowAnyAudience
	case "iss":
		return t.AllowAnyIss
	case "azp":
		return c.ClientID != ""
	}
	return false
}

// addUnreadName also looks v up by its content if c has an ignored claim that is unreadable. For such a token that the
// application has verified, releases 0.14 and 0.15 have stored the logout under that name.
func (v *Verified) addUnreadName(parts jws.Compact, c *claims) {
	if !slices.ContainsFunc(c.Flawed, func(f jws.FlawedClaim) bool { return !f.Flaw.Tolerable }) {
		return
	}

	if v.names == nil {
		v.names = &nameSet{issuers: v.issuer.issuerNames, ids: []name{{Token: v.Token}}}
	}
	lookup := rescind.Token{ID: parts.DerivedID(), IssuedAt: v.Token.IssuedAt}
	v.names.ids = append(v.names.ids, name{Token: lookup, label: "jti", derived: true})
}

// identifierAt returns the identifier in the claim that a setting names, or "" if the setting is empty or the claim
// is absent. Such a claim follows no standard, so it may be null or a 64-bit integer without LenientClaims.
func (t *trusted) identifierAt(payload jsontext.Value, path string) (string, error) {
	if path == "" {
		return "", nil
	}
	value := findNamed(payload, path)
	if value == nil {
		return "", nil
	}
	name, flaw := strict.Identifier(value)
	_, notInt64 := strconv.ParseInt(string(value), 10, 64)
	if t.tolerates(flaw) || notInt64 == nil {
		return name, nil
	}
	return "", jws.RefuseValue(path, "a claim that names the session, subject or client", flaw)
}

// tolerates reports whether t accepts a value with this flaw, which may be nil.
func (t *trusted) tolerates(flaw *strict.Flaw) bool {
	return flaw == nil || flaw.Tolerable && t.LenientClaims
}

// date sets c.issued, the time of issue that revocations compare with.
func (t *trusted) date(c *claims, payload jsontext.Value) error {
	if value := t.issuedAtValue(payload); value != nil {
		at, flaw := strict.ClaimTime(value)
		if !t.tolerates(flaw) {
			return jws.RefuseValue(t.IssuedAtClaim, "the claim with the time of issue", flaw)
		}
		if at != 0 && (c.Iat == 0 || at < c.Iat) { // the earlier time, so that the setting revives no token
			c.Iat, c.isIatRenamed = at, true
		}
	}
	isAccess := slices.Contains(t.types, c.typ)
	switch c.issued = c.Iat; {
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

// The code below dates a token by its auth_time. Revocations are compared with that date, and the start time of the
// list with the token's own time of issue.

// dateByAuthTime moves Token.IssuedAt back to the login, if the claims c state an earlier one.
func (v *Verified) dateByAuthTime(c *claims, t *trusted) {
	isOfSessions := c.Login != 0 && c.Iat != 0 // dateByLogin has a more precise time.
	if c.AuthTime == 0 || t.IgnoreAuthTime || isOfSessions {
		return
	}

	login := t.latest(max(c.AuthTime, c.SessionIssued))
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
