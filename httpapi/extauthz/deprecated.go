package extauthz

//lint:file-ignore SA1019 Deprecated names refer to each other.

import (
	"context"

	"rescind/httpapi/forwardauth"
	"rescind/token"
)

// Judge checks the token of a request; *httpapi.API is one.
//
// Deprecated: Use [Source], which [NewServer] takes.
type Judge interface {
	Judge(context.Context, forwardauth.Question) (*token.Verified, error)
	RefusalOf(context.Context, error) forwardauth.Denial
}

// Face is a Judge that also reports readiness; *httpapi.API is one.
//
// Deprecated: Use [API], which [NewGRPCServer] takes.
type Face interface {
	Judge
	Ready() bool
}
