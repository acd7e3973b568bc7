package names

import "rescind"

// Combine returns the verdict of a token from the verdicts of two of its names. A refusal takes precedence over a
// node's doubt, which a caller may choose to accept.
func Combine(a, b rescind.Verdict) rescind.Verdict {
	switch {
	case a == rescind.Revoked || b == rescind.Revoked:
		return rescind.Revoked
	case a == rescind.Valid || b == rescind.Predated:
		return b
	}
	return a
}
