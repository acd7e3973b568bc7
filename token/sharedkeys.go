package token

import (
	"reflect"
	"slices"

	"rescind/token/jwks"
)

// ShareKey reports whether the two trusted issuers with these names have a key in common.
func (rep Reporter) ShareKey(a, b string) bool {
	theirs := rep.keysOf(b)
	return slices.ContainsFunc(rep.keysOf(a), func(key *jwks.Key) bool {
		return slices.ContainsFunc(theirs, func(other *jwks.Key) bool { return reflect.DeepEqual(key.Public, other.Public) })
	})
}

// keysOf returns the keys that the named issuer has now. It has none before its key set has been fetched.
func (rep Reporter) keysOf(issuer string) []*jwks.Key {
	t := rep.v.trust.Load().issuers[issuer]
	if t == nil {
		return nil
	}
	if set := t.keys(); set != nil {
		return set.Keys
	}
	return nil
}
