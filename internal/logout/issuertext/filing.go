package issuertext

// This file finds out whether a parent looks tokens up by the names under which its follower files their logouts.

import (
	"cmp"
	"slices"
	"strings"

	"rescind"
	"rescind/internal/base/problem"
	"rescind/internal/tokens/preset"
	"rescind/token"
)

// checkParentLooksUp returns an error if the parent may accept a token that the follower's revocation of key is meant
// to end. Every parent looks the standard claims up, so another claim matters only once a token has shown another value
// in it.
func (s sides) checkParentLooksUp(key rescind.Key, hasSeenOtherName bool) error {
	i := slices.IndexFunc(s.own, func(own Entry) bool { return own.Issuer == key.Issuer })
	if i < 0 {
		return nil
	}
	own := s.own[i].TrustedIssuer

	for _, theirs := range s.parent {
		if s.areSeparate(own, theirs) {
			continue
		}
		if s.missesIssuer(own, theirs) {
			return errMisfiled(setting{key: "issuer", field: "Issuer"}.contrast(own, theirs))
		}
		if !hasSeenOtherName || !looksUpIssuer(theirs, own) {
			continue
		}
		for _, name := range nameSettings {
			if name.scope == key.Scope && !name.looksUpEveryClaim(theirs, own) {
				return errMisfiled(name.contrast(own, theirs))
			}
		}
	}
	return nil
}

// errMisfiled has the status 503, because the fault is the node's, and a client must not conclude that it is logged
// out. The cause comes last, because a guard logs each last clause once.
func errMisfiled(contrast string) error {
	return &problem.Error{
		Kind: problem.Unstored,
		Detail: "the parent does not look up the name under which this follower has filed the request; " +
			"use the parent's value, because " + contrast,
	}
}

// areSeparate reports whether own and theirs are different issuers with different keys. That matters because a guard
// with only a secret accepts any iss. The parent sends no keys, so the follower compares own with its local entry for
// the parent's issuer.
func (s sides) areSeparate(own, theirs token.TrustedIssuer) bool {
	if listsName(own, theirs.Issuer) || listsName(theirs, own.Issuer) {
		return false
	}
	return slices.ContainsFunc(s.own, func(local Entry) bool {
		isTheirs := local.Issuer != own.Issuer && listsName(local.TrustedIssuer, theirs.Issuer)
		return isTheirs && !s.shareKey(local.Issuer, own.Issuer)
	})
}

// listsName reports whether name is the name or an alias of issuer.
func listsName(issuer token.TrustedIssuer, name string) bool {
	return issuer.Issuer == name || slices.Contains(issuer.IssuerAliases, name)
}

// missesIssuer reports whether the parent's entry theirs accepts tokens of own, and does not look up own's name.
func (s sides) missesIssuer(own, theirs token.TrustedIssuer) bool {
	// A standby also states the former names of a renamed issuer.
	isFormerName := slices.ContainsFunc(s.parent, func(other token.TrustedIssuer) bool {
		return other.Issuer != theirs.Issuer && slices.Contains(other.IssuerAliases, theirs.Issuer)
	})
	switch {
	case looksUpIssuer(theirs, own), isFormerName:
		return false
	case slices.Contains(own.IssuerAliases, theirs.Issuer):
		return true
	}

	// A follower with only a secret accepts any iss. If the parent has its entry, the other entries have other keys.
	hasReader := slices.ContainsFunc(s.parent, func(other token.TrustedIssuer) bool { return looksUpIssuer(other, own) })
	return !hasReader && shareTokens(own, theirs)
}

// shareTokens reports whether a and b accept a common value of iss.
func shareTokens(a, b token.TrustedIssuer) bool {
	bothAllowNone := a.AllowNoIss && b.AllowNoIss
	return bothAllowNone || acceptsAName(a, b) || acceptsAName(b, a)
}

// acceptsAName reports whether reader accepts the name or an alias of other as a token's iss.
func acceptsAName(reader, other token.TrustedIssuer) bool {
	return slices.ContainsFunc(slices.Concat([]string{other.Issuer}, other.IssuerAliases), func(name string) bool {
		return listsName(reader, name) || coversName(reader, name)
	})
}

// coversName reports whether reader accepts name as iss without listing it.
func coversName(reader token.TrustedIssuer, name string) bool {
	return reader.AllowAnyIss || slices.ContainsFunc(reader.IssuerAliases, func(alias string) bool {
		prefix, isPrefix := strings.CutSuffix(alias, "*")
		return isPrefix && strings.HasPrefix(name, prefix)
	})
}

// looksUpEveryClaim reports whether reader looks up each claim by which writer may file a logout.
func (s setting) looksUpEveryClaim(reader, writer token.TrustedIssuer) bool {
	lookedUp := s.lookedUpBy(reader)
	for claim := range preset.Alternatives(cmp.Or(s.in(&writer).String(), s.standard)) {
		if !slices.Contains(lookedUp, claim) {
			return false
		}
	}
	return true
}
