package forwardauth

import "rescind/token"

// Question is what a proxy asks about one request. It is defined here so that package extauthz can name
// httpapi.Question without importing a whole node.
//
// Deprecated: Use [Request].
type Question struct {
	Authorization []string // the values of the Authorization header
	Version       []string // the values of token.VersionHeader
	MaxStaleness  []string // the values of token.MaxStalenessHeader

	// Require returns the route's requirement, or an error if it cannot be read. It is called only for a token that
	// is otherwise valid.
	Require func() (token.Requirement, error)
}
