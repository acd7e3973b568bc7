package nodeapi

import (
	"reflect"

	"rescind"
)

// KnownTokens is embedded in a member and in a follower, and adds no exported name to them. Through it, a verifier gets
// a Checker for each token in its cache, which remembers the token's hashes.
type KnownTokens struct{ checkerFor func(rescind.Token) Checker }

// NewKnownTokens wraps the method CheckerFor of a node's replica.
func NewKnownTokens(checkerFor func(rescind.Token) Checker) KnownTokens {
	return KnownTokens{checkerFor: checkerFor}
}

func (k *KnownTokens) known() *KnownTokens { return k }

// CheckerFor returns a function whose result answers as node does, and faster for the given token. For any node but a
// member or a follower, that result is node itself. This includes a wrapper that embeds one of them, because the
// wrapper may have its own method Check.
func CheckerFor(node Checker) func(rescind.Token) Checker {
	if own, ok := node.(interface{ known() *KnownTokens }); ok && embedsKnownTokens(reflect.TypeOf(node)) {
		return own.known().checkerFor
	}
	return func(rescind.Token) Checker { return node }
}

// embedsKnownTokens reports whether node points to a struct that has KnownTokens as a field of its own.
func embedsKnownTokens(node reflect.Type) bool {
	if node.Kind() != reflect.Pointer {
		return false
	}
	for field := range node.Elem().Fields() {
		if field.Type == reflect.TypeFor[KnownTokens]() {
			return true
		}
	}
	return false
}
