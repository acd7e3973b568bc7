package nodeapi

import "rescind"

// RefusesAsStale reports whether node refuses good tokens at present, because it may lack their logouts.
func RefusesAsStale(node Checker) bool {
	// No list starts after this time of issue, so the verdict is not rescind.Predated.
	return node.Check(rescind.Token{IssuedAt: rescind.Ever - 1}) == rescind.Stale
}
