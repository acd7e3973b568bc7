package token

// This file decides what kind of token an issuer has signed: an access token, a refresh token or something else.

import (
	"slices"

	"github.com/go-json-experiment/json/jsontext"

	"rescind/token/internal/strict"
)

// classify sets the type of the token.
func (t *trusted) classify(c *claims, typ string, payload jsontext.Value) {
	c.typ = typ
	isAccess := slices.Contains(t.types, typ)
	vague := typ == "" || typ == TypeJWT
	switch {
	case !isAccess && strict.IsRefresh(typ):
		c.typ, c.foreignRefresh = TypeRefresh, true
	case c.hint != "" && vague, c.hint == TypeRefresh && isAccess && t.Keys == nil:
		// With Keys the issuer is ours. Its header is always right, whatever claims an application adds.
		c.typ, c.typeClaim, c.foreignRefresh = c.hint, c.hintClaim, c.hint == TypeRefresh
	case isAccess:
		if i := slices.IndexFunc(t.RequireClaims, func(r string) bool { return !hasClaim(payload, r) }); i >= 0 {
			c.typ, c.typeClaim = typeIncomplete, t.RequireClaims[i]
		}
	}
}

// hasClaim reports whether payload has what required asks for: a path, or path:value. Both parts may contain colons,
// so each colon is tried as the separator.
func hasClaim(payload jsontext.Value, required string) bool {
	if value := strict.FindClaim(payload, required); value != nil && value.Kind() != jsontext.KindNull {
		return true
	}
	for i, c := range required {
		if c == ':' && (ClaimValue{Value: required[i+1:]}).meets(strict.FindClaim(payload, required[:i])) {
			return true
		}
	}
	return false
}
