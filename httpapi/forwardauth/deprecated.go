package forwardauth

import (
	"net/http"

	"rescind/token"
)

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

// TokenOf returns the token that identifies the sender of a request that is addressed to the node itself.
//
// Deprecated: Use [Authorizer.TokensOf], which also returns the request's other tokens.
func (a *Authorizer) TokenOf(r *http.Request) (string, error) {
	found, err := a.TokensOf(r)
	return found.Token, err
}
