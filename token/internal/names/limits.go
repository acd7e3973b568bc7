package names

import "time"

// These are the defaults of a token.Verifier, and an issuer's tokens stay within them.
const (
	DefaultMaxLifetime = 30 * 24 * time.Hour
	DefaultMaxDepth    = 16
)
