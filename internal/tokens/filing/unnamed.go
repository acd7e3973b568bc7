package filing

// A script, a second service, a former release of the API and a separate application can all have the same settings:
// a secret, and nothing else. This file has what the statement knows to tell them apart.

import "rescind/internal/protocol/recordfmt"

// HasOnlyASecret reports whether e is the entry of a guard without a name and without claims.
func (e Entry) HasOnlyASecret() bool { return e.IsUnnamed && e.Claims == [len(Claims)]string{} }

// HasServedWithOnlyASecret reports whether the default name may once have been stated without any claim. A guard with
// only a secret may then be a rollback of the API, and need not be a script.
func (l List) HasServedWithOnlyASecret() bool {
	name := l.hash(recordfmt.GuardIssuer)
	for field := range Claims {
		r, _ := l.record(name, field)
		if recordfmt.StatedValue(r) != 0 && recordfmt.StatedVersion(r) == 1 { // The claim is the field's first value.
			return false
		}
	}
	return l.mentions(name)
}

// DueStandardClaims returns the facts that state the standard claims which the entries replace under the default name.
// They must be stored before the result of [Due], so that the added claims are not their fields' first values.
func DueStandardClaims(l List, r Recorded, entries []Entry) (facts []Fact) {
	name, completed := l.hash(recordfmt.GuardIssuer), l.CompletedBy(r)
	for _, e := range entries {
		if !e.Lists(recordfmt.GuardIssuer) || !completed.mentions(name) {
			continue
		}
		for field, claim := range e.Claims {
			_, isHeld := l.record(name, field)
			if isAdded := claim != "" && completed.value(name, field) == 0; isAdded && !isHeld {
				facts = append(facts, Fact{Name: name, Field: field})
			}
		}
	}
	return facts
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
