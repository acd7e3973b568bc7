package filing

// A script, a second service, a former release of the API and a separate application can all have the same settings:
// a secret, and nothing else. This file has what the statement knows to tell them apart.

import "rescind/internal/protocol/recordfmt"

// HasOnlyASecret reports whether e is the entry of a guard without a name and without claims.
func (e Entry) HasOnlyASecret() bool { return e.IsUnnamed && e.Claims == [len(Claims)]string{} }

// HasServedLikeAScript reports whether a service on sqlguard, which scripts use too, may once have had only a secret. A
// program with those settings may then be a rollback of that service, and need not be a script.
//
// Other programs never state a standard claim as a field's first value, because a missing field means the same.
func (l List) HasServedLikeAScript() bool {
	for field := range Claims {
		r, _ := l.record(l.hash(recordfmt.GuardIssuer), field)
		if recordfmt.StatedVersion(r) == 1 && recordfmt.StatedValue(r) == 0 {
			return true
		}
	}
	return false
}

// DueStandardClaims returns the facts that make [List.HasServedLikeAScript] true. A service on sqlguard records them if
// it has only a secret, or if the list knows the default name without any claim.
func DueStandardClaims(l List, r Recorded, entries []Entry) (facts []Fact) {
	name := l.hash(recordfmt.GuardIssuer)
	for _, e := range entries {
		if !e.HasOnlyASecret() && !l.CompletedBy(r).statesNoClaim(name) {
			continue
		}
		for field, claim := range e.Claims {
			if _, isHeld := l.record(name, field); !isHeld && claim == "" {
				facts = append(facts, Fact{Name: name, Field: field})
			}
		}
	}
	return facts
}

// statesNoClaim reports whether the name with this hash is known, and has only the standard claims.
func (l List) statesNoClaim(name uint32) bool {
	for field := range Claims {
		if l.value(name, field) != 0 {
			return false
		}
	}
	return l.mentions(name)
}

// LendsName reports whether guards without a name serve under the name of another program. That is so if an entry
// with another name has listed the default name.
func (l List) LendsName() bool {
	isListed := l.value(l.hash(recordfmt.GuardIssuer), aliasSet) != 0
	return isListed && !l.FilesUnder(recordfmt.GuardIssuer, recordfmt.GuardIssuer)
}

// DueAdoption returns the fact by which e, which has adopted its name, makes [List.LendsName] true. It states no name,
// so the application's own replicas need no alias.
func DueAdoption(l List, e Entry) []Fact {
	if !e.IsAdopted || !e.Lists(recordfmt.GuardIssuer) || l.States(recordfmt.GuardIssuer) || l.LendsName() {
		return nil
	}
	return []Fact{{Name: l.hash(recordfmt.GuardIssuer), Field: aliasSet, Value: l.hashOfAliasSet(e)}}
}
