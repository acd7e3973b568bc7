package names

import "rescind/internal/base/defaults"

// These are the defaults of a token.Verifier, and an issuer's tokens stay within them.
const (
	DefaultMaxLifetime = defaults.MaxLifetime
	DefaultMaxDepth    = 16
)
