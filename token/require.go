package token

import (
	"slices"
	"strings"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
)

// Requirement is what a route asks of a token that is acceptable otherwise.
// The zero value asks for nothing.
type Requirement struct {
	// Issuer must each be the token's iss. Where several issuers are trusted, the
	// same sub is another person at each, and any of them may grant any audience
	// and scope: a route that belongs to one of them says so.
	Issuer   []string
	Audience []string // aud must hold every one
	Scope    []string // the scopes granted must hold every one
	Claim    []ClaimValue
}

// ClaimValue is a claim that a token must have: the text, number or truth value at
// Path, as Verified.Claim finds it, or one element of the list there. Numbers are
// compared as they are written.
type ClaimValue struct{ Path, Value string }

// And returns what both ask for. So whoever adds a requirement only tightens. It
// shares no memory with either.
func (q Requirement) And(other Requirement) Requirement {
	return Requirement{
		Issuer:   owned(slices.Concat(q.Issuer, other.Issuer)),
		Audience: owned(slices.Concat(q.Audience, other.Audience)),
		Scope:    owned(slices.Concat(q.Scope, other.Scope)),
		Claim:    slices.Concat(q.Claim, other.Claim),
	}
}

// Check returns nil if v meets q, and else an *Error: ErrIssuer, a 403, since no
// other token of that issuer would do; ErrAudience, a 401, since the token is meant
// for somebody else; ErrRequiredClaim and ErrScope, a 403, since another log-in would
// not help.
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

// Scopes returns what the token grants: scope, words parted by blanks (RFC 9068
// section 2.2.3), or else scp, a list or such words, as some issuers call it. It must
// not be changed.
func (v *Verified) Scopes() []string { return v.scopes }

// meets reports whether a claim is the value, or a list that holds it.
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
