package nodeapi

import "rescind"

// CheckerFor returns a Checker that answers as node does. At a member or a follower, it remembers the hashes of t, and
// so answers faster for that token.
func CheckerFor(node Checker, t rescind.Token) Checker {
	remembering, ok := node.(interface {
		CheckerFor(held Checker, t rescind.Token) Checker
	})
	if !ok {
		return node
	}
	return remembering.CheckerFor(node, t)
}
