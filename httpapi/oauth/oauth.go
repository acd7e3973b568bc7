// Package oauth answers OAuth clients: revocation (RFC 7009), introspection (RFC 7662,
// signed by RFC 9701) and metadata (RFC 8414), and reads their forms.
//
// It guarantees:
//   - A client revokes only what was issued to it.
//   - Nobody learns by an answer why a token is not accepted, nor whether an unknown one
//     exists.
//   - Where the node cannot know whether a token is revoked it answers 503.
package oauth

import (
	"log/slog"

	"rescind/httpapi/revoke"
	"rescind/internal/problem"
	"rescind/token/issuer"
)

// Signer signs statements of this service; *signing.KeySet is one.
type Signer interface {
	SignJWT(typ string, claims any) (string, error)
}

// Endpoints answer by the settings of one moment. Their fields do not change.
type Endpoints struct {
	*revoke.Revoker

	// Signer signs answers to introspection for callers that accept only such, as Name.
	// nil means that there are none.
	Signer Signer
	Name   string

	Resource string // the URL of the API that this node guards; empty: the node's own

	Issuer *issuer.Issuer // nil: this node issues no tokens
	Log    *slog.Logger
}

// ErrIssuesNone answers who wants tokens of a node that issues none.
var ErrIssuesNone = &problem.Error{
	Kind:   problem.NotFound,
	Detail: "this node does not issue tokens: issuer.url is not set",
}
