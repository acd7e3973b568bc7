package token

// This file decides what kind of token an issuer has signed: an access token, a refresh token or something else.

import (
	"encoding/json/jsontext"
	"slices"

	"rescind/internal/tokens/preset"
	"rescind/token/internal/jws"
	"rescind/token/internal/strict"
)

// classify sets the type of the token. typ is the type in its header.
func (t *trusted) classify(c *claims, typ string, payload jsontext.Value) {
	c.typ, c.typeClaim = t.typeOf(&c.Marks, typ, payload)
}

// typeOf returns the type of a token, and the claim that decides it. The claim is "" if the header decides.
func (t *trusted) typeOf(m *jws.Marks, typ string, payload jsontext.Value) (kind, claim string) {
	isAccess := slices.Contains(t.types, typ)
	vague := typ == "" || typ == TypeJWT
	switch {
	case !isAccess && strict.IsRefresh(typ):
		return TypeRefresh, ""
	case m.Logout != "" && vague:
		return TypeLogout, m.Logout
	case m.Refresh != "" && (vague || isAccess && t.Keys == nil):
		// With Keys the issuer is ours. Its header is always right, whatever claims an application adds.
		return TypeRefresh, m.Refresh
	case !isAccess && !vague:
		return typ, ""
	}
	for _, refused := range t.RefuseClaims {
		if hasClaim(payload, refused) {
			return typeRefused, refused
		}
	}
	if m.ID != "" && vague && !t.AllowIDTokens {
		return typeID, m.ID
	}
	for _, required := range t.RequireClaims {
		if isAccess && !hasClaim(payload, required) {
			return typeIncomplete, required
		}
	}
	return typ, ""
}

// hasClaim reports whether payload has what entry names: a path, path:value, or any of several that "or" joins. Paths
// and values may contain colons, so each colon is tried as the separator.
func hasClaim(payload jsontext.Value, entry string) bool {
	if findNamed(payload, entry) != nil {
		return true
	}
	for claim := range preset.Alternatives(entry) {
		for i, c := range claim {
			if c == ':' && (ClaimValue{Value: claim[i+1:]}).meets(strict.FindClaim(payload, claim[:i])) {
				return true
			}
		}
	}
	return false
}

// findNamed returns the claim at the path that a setting names, or the first of several paths that "or" joins. It
// returns nil if those claims are absent or null.
func findNamed(payload jsontext.Value, paths string) jsontext.Value {
	for path := range preset.Alternatives(paths) {
		if value := strict.FindClaim(payload, path); value != nil && value.Kind() != jsontext.KindNull {
			return value
		}
	}
	return nil
}
