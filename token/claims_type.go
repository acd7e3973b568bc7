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
func (t *trusted) typeOf(marks *jws.Marks, typ string, payload jsontext.Value) (kind, claim string) {
	isAccess := slices.Contains(t.types, typ)
	isGeneric := typ == "" || typ == TypeJWT // The header does not say what the token is for.
	switch {
	case !isAccess && strict.IsRefresh(typ):
		return TypeRefresh, ""
	case marks.Logout != "" && isGeneric:
		return TypeLogout, marks.Logout
	case marks.Refresh != "" && (isGeneric || isAccess && t.Keys == nil):
		// A claim overrides a specific header too, unless the issuer runs in this process (Keys is set). That issuer's
		// header is always right, whatever claims the application adds.
		return TypeRefresh, marks.Refresh
	case !isAccess && !isGeneric:
		return typ, ""
	}
	for _, refused := range t.RefuseClaims {
		if hasClaim(payload, refused) {
			return typeRefused, refused
		}
	}
	if marks.ID != "" && isGeneric && !t.AllowIDTokens {
		return typeID, marks.ID
	}
	for _, required := range t.RequireClaims {
		if isAccess && !hasClaim(payload, required) {
			return typeIncomplete, required
		}
	}
	return typ, ""
}

// hasClaim reports whether payload matches an entry of RequireClaims or RefuseClaims. An entry is a path, a path:value,
// or several of those joined by "or". Paths and values may contain colons, so each colon is tried as the separator.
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

// findNamed returns the value of the claim that a setting names. paths is one path, or several joined by "or". The
// first claim that is present and not null wins. If there is none, the result is nil.
func findNamed(payload jsontext.Value, paths string) jsontext.Value {
	for path := range preset.Alternatives(paths) {
		if value := strict.FindClaim(payload, path); value != nil && value.Kind() != jsontext.KindNull {
			return value
		}
	}
	return nil
}
