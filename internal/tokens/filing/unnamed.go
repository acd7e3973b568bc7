package filing

// A script, a second service, a former release of the API and a separate application can all have the same settings: a
// secret, and nothing else. This file has the facts that help to tell them apart.

import "rescind/internal/protocol/recordfmt"

// HasOnlyASecret reports whether e is the entry of a guard without a name and without claims.
func (e Entry) HasOnlyASecret() bool { return e.IsUnnamed && e.Claims == [len(Claims)]string{} }

// HasServedLikeAScript reports whether a service that uses package sqlguard may once have run with only a secret.
// Scripts use the same package and settings. So if the result is true, a program that looks like a script may be a
// rollback of that service.
//
// The evidence is a fact of the default name whose first value is the standard claim. Only [DueStandardClaims] returns
// such a fact. [Due] leaves it out, because a missing fact means the standard claim too.
func (l List) HasServedLikeAScript() bool {
	for field := range Claims {
		r, _ := l.record(l.hash(recordfmt.GuardIssuer), field)
		if recordfmt.FactVersion(r) == 1 && recordfmt.FactValue(r) == 0 {
			return true
		}
	}
	return false
}

// DueStandardClaims returns the facts that make [List.HasServedLikeAScript] true. A service on sqlguard records them if
// it has only a secret, or if the list knows the default name without any claim.
func DueStandardClaims(l List, r Rows, entries []Entry) (facts []Fact) {
	name := l.hash(recordfmt.GuardIssuer)
	for _, e := range entries {
		if !e.HasOnlyASecret() && !l.CompletedBy(r).hasOnlyStandardClaims(name) {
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

// hasOnlyStandardClaims reports whether the name with this hash is recorded, and has only the standard claims.
func (l List) hasOnlyStandardClaims(name uint32) bool {
	for field := range Claims {
		if l.value(name, field) != 0 {
			return false
		}
	}
	return l.isRecorded(name)
}

// LendsName reports whether guards without a name use the name of another program on this list. The evidence is that an
// entry with another name has had the default name as an alias.
func (l List) LendsName() bool {
	isListed := l.value(l.hash(recordfmt.GuardIssuer), aliasSet) != 0
	return isListed && !l.StoresUnder(recordfmt.GuardIssuer, recordfmt.GuardIssuer)
}

// DueAdoption returns the fact that makes [List.LendsName] true, if e has adopted its name and the list lacks that
// fact. The fact does not make the default name active, so the application's own replicas need not add it as an alias.
func DueAdoption(l List, e Entry) []Fact {
	if !e.IsAdopted || !e.Lists(recordfmt.GuardIssuer) || l.IsActive(recordfmt.GuardIssuer) || l.LendsName() {
		return nil
	}
	return []Fact{{Name: l.hash(recordfmt.GuardIssuer), Field: aliasSet, Value: l.hashOfAliasSet(e)}}
}
