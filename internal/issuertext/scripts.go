package issuertext

// This file compares a script's settings with those that the application's replicas have recorded.

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"rescind"
	"rescind/internal/problem"
	"rescind/token"
)

// WithoutScripts returns the texts that services have recorded. If there is none, it returns all texts.
func WithoutScripts(texts map[string]string) map[string]string {
	if recorded := OfServices(texts); len(recorded) > 0 {
		return recorded
	}
	return texts
}

// OfServices returns the texts that services have recorded.
func OfServices(texts map[string]string) map[string]string {
	ofServices := maps.Clone(texts)
	maps.DeleteFunc(ofServices, func(_, text string) bool {
		var c claims
		return json.Unmarshal([]byte(text), &c) == nil && c.IsTentative
	})
	return ofServices
}

// HasName reports whether one of the issuers that the texts describe has the given name or alias.
func HasName(texts map[string]string, name string) bool {
	for recordedName, text := range texts {
		if issuer, err := Issuer(recordedName, text); err == nil && listsName(issuer, name) {
			return true
		}
	}
	return false
}

// Script is a program whose settings are tentative.
type Script struct {
	Issuer token.TrustedIssuer

	// HasOwnTokens means that the program has accepted a token of that very issuer, so the issuer's name is no mistake.
	HasOwnTokens bool
}

// MayMiss reports whether CheckFiling can return an error for key, with any recorded texts.
func (s Script) MayMiss(key rescind.Key) bool {
	return !s.HasOwnTokens || key.Scope == rescind.ScopeJTI
}

// CheckFiling returns an error if the replicas that have recorded the texts accept a token that the script's revocation
// of key is meant to end.
func (s Script) CheckFiling(key rescind.Key, recorded map[string]string) error {
	recorded = WithoutScripts(recorded)
	for name, text := range recorded {
		theirs, err := Issuer(name, text)
		if err != nil {
			return nil
		}
		if listsName(theirs, s.Issuer.Issuer) {
			return s.checkSession(key, theirs)
		}
	}
	if len(recorded) == 0 || s.HasOwnTokens {
		return nil
	}

	names := strings.Join(slices.Sorted(maps.Keys(recorded)), ", ")
	return errOfScript(fmt.Sprintf("the logout is stored under the issuer %q, but the replicas use %q, so it ends no "+
		"token; set guard.Config.Issuer.Issuer to their value", s.Issuer.Issuer, names))
}

// checkSession returns an error if the script ends a single token only because it cannot read that token's session.
func (s Script) checkSession(key rescind.Key, theirs token.TrustedIssuer) error {
	for _, name := range nameSettings {
		if key.Scope == rescind.ScopeJTI && name.scope == rescind.ScopeSID && name.missesLogouts(s.Issuer, theirs) {
			return errOfScript(fmt.Sprintf("the logout ends only one token, because the replicas read the session from the "+
				"claim %s; set guard.Config.Issuer.SessionClaim to their value", name.text(theirs)))
		}
	}
	return nil
}

func errOfScript(detail string) error { return &problem.Error{Kind: problem.Unstored, Detail: detail} }
