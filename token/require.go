package token

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"slices"
	"strings"
)

// Requirement lists what a route requires of an otherwise valid token. The zero value requires nothing.
type Requirement struct {
	// Issuer restricts the route to one issuer: every entry must equal the token's issuer. Set it if several
	// issuers are trusted, because the same sub means a different person at each, and any of them can grant any
	// audience and scope.
	Issuer   []string
	Audience []string // aud must contain all of these
	Scope    []string // the token must grant all of these scopes
	Claim    []ClaimValue
}

// ClaimValue is a claim that a token must have. The string, number or boolean at Path (see [Verified.Claim]) must
// equal Value. If the claim is a list, one element must equal Value. Numbers are compared as text.
type ClaimValue struct{ Path, Value string }

// And returns a Requirement that combines q and other, and so is at least as strict as each. It shares no memory
// with either.
func (q Requirement) And(other Requirement) Requirement {
	return Requirement{
		Issuer:   owned(slices.Concat(q.Issuer, other.Issuer)),
		Audience: owned(slices.Concat(q.Audience, other.Audience)),
		Scope:    owned(slices.Concat(q.Scope, other.Scope)),
		Claim:    slices.Concat(q.Claim, other.Claim),
	}
}

// Check returns nil if v meets q, and otherwise an [*Error]. ErrAudience maps to 401, because the token is meant
// for another service. ErrIssuer, ErrRequiredClaim and ErrScope map to 403, because logging in again would not
// help.
func (q Requirement) Check(v *Verified) error {
	for _, iss := range q.Issuer {
		if v.Token.Issuer != iss {
			return refuse(ErrIssuer, "issuer", "this route requires a different issuer")
		}
	}
	for _, aud := range q.Audience {
		if !slices.Contains(v.Audience, aud) {
			return refuse(ErrAudience, "audience", "this route requires a different audience")
		}
	}
	for _, c := range q.Claim {
		if !c.meets(v.Claim(c.Path)) {
			return refuse(ErrRequiredClaim, "claims", "the token lacks a claim that is required here")
		}
	}
	for _, scope := range q.Scope {
		if !slices.Contains(v.scopes, scope) {
			return &Error{
				Check: "scope", Reason: "the token lacks a scope that is required here", Err: ErrScope,
				Scope: strings.Join(q.Scope, " "),
			}
		}
	}
	return nil
}

// Scopes returns the scopes that the token grants. They come from the scope claim (RFC 9068 section 2.2.3), or else
// from scp. Either claim may be a space-separated string or a list. The caller must not modify the result.
func (v *Verified) Scopes() []string { return v.scopes }

// meets reports whether claim equals c.Value, or is a list that contains it.
func (c ClaimValue) meets(claim jsontext.Value) bool {
	switch claim.Kind() {
	case jsontext.KindString:
		s, err := jsontext.AppendUnquote(nil, claim)
		return err == nil && string(s) == c.Value
	case jsontext.KindNumber, jsontext.KindTrue, jsontext.KindFalse:
		return string(claim) == c.Value
	case jsontext.KindBeginArray:
		var elements []jsontext.Value
		return json.Unmarshal(claim, &elements) == nil && slices.ContainsFunc(elements, func(e jsontext.Value) bool {
			return e.Kind() != jsontext.KindBeginArray && c.meets(e)
		})
	}
	return false
}
