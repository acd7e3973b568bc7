// Package oauth implements the endpoints for OAuth clients: revocation (RFC 7009), introspection (RFC 7662, signed
// as in RFC 9701) and metadata (RFC 8414). It also parses their forms.
//
// This package is not for applications, which use [rescind/guard].
//
// The package guarantees:
//   - A client can revoke only the tokens that were issued to it.
//   - No response reveals why a token is not accepted, or whether an unknown token exists.
//   - If the node cannot tell whether a token is revoked, it answers 503.
package oauth

import (
	"log/slog"

	"rescind/internal/base/problem"
	"rescind/internal/server/revoke"
	"rescind/token/issuer"
)

// Signer signs the JWTs that this service publishes. *signing.KeySet implements it.
type Signer interface {
	SignJWT(typ string, claims any) (string, error)
}

// Endpoints holds the handlers for one version of the settings. Its fields must not change once it is in use.
type Endpoints struct {
	*revoke.Revoker

	// Signer signs introspection responses for callers that require a JWT, with Name as the issuer. nil disables
	// signed responses.
	Signer Signer
	Name   string

	Resource string // the URL of the API that this node protects; empty means the node's own

	Issuer *issuer.Issuer // nil means that this node issues no tokens
	Log    *slog.Logger
}

// ErrIssuesNone is the error for a token request to a node without an issuer.
var ErrIssuesNone = &problem.Error{
	Kind:   problem.NotFound,
	Detail: "this node does not issue tokens: issuer.url is not set",
}
