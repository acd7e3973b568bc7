package names

import "rescind/internal/base/rules"

// These are the defaults of a token.Verifier, and an issuer's tokens stay within them.
const (
	DefaultMaxLifetime = rules.DefaultMaxLifetime
	DefaultMaxDepth    = 16
)
