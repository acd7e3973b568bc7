package token

import (
	"reflect"
	"slices"

	"rescind/token/jwks"
)

// ShareKey reports whether the two trusted issuers with these names have a key in common.
func (v *Verifier) ShareKey(a, b string) bool {
	theirs := v.keysOf(b)
	return slices.ContainsFunc(v.keysOf(a), func(key *jwks.Key) bool {
		return slices.ContainsFunc(theirs, func(other *jwks.Key) bool { return reflect.DeepEqual(key.Public, other.Public) })
	})
}

// keysOf returns the keys that the named issuer has now. It has none before its key set has been fetched.
func (v *Verifier) keysOf(issuer string) []*jwks.Key {
	t := v.trust.Load().issuers[issuer]
	if t == nil {
		return nil
	}
	if set := t.keys(); set != nil {
		return set.Keys
	}
	return nil
}
