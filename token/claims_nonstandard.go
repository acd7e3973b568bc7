package token

// Many JWT libraries depart from the standard claims, and settings of TrustedIssuer describe how. This file applies
// those settings once for each token, so that the rest of the verifier sees only standard claims.
// names.go applies the settings that name the session, subject and client.

import (
	"encoding/json/jsontext"
	"slices"
	"strconv"

	"rescind"
	"rescind/token/internal/jws"
	"rescind/token/internal/strict"
)

// canonicalize sets the type and the time of issue in c, by the settings of t. typ is the type in the token's header.
func (t *trusted) canonicalize(c *claims, typ string, payload jsontext.Value) error {
	t.classify(c, typ, payload)
	return t.setIssued(c, payload)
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

// ignores reports whether the settings of t make the claim with this name irrelevant, so that an invalid value does not
// refuse the token. Package jws must list each of these claims as ignorable. cnf and status need no case, because jws
// accepts any well-formed JSON for them.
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

// addUnreadName adds a lookup by the digest of the token's content, if the token has an ignored claim with an
// unreadable value. When the application had verified such a token, releases 0.14 and 0.15 stored its logout under that
// digest.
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
	_, err := strconv.ParseInt(string(value), 10, 64)
	if isInt64 := err == nil; isInt64 || t.tolerates(flaw) {
		return name, nil
	}
	return "", jws.RefuseValue(path, "a claim that names the session, subject or client", flaw)
}

// tolerates reports whether t accepts a value with this flaw, which may be nil.
func (t *trusted) tolerates(flaw *strict.Flaw) bool {
	return flaw == nil || flaw.Tolerable && t.LenientClaims
}
