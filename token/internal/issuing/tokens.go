// Package issuing implements package issuer, which documents the behaviour.
//
// Package issuer imports package token, and package token keeps the deprecated token.Issuer. Both forward to this
// package, which therefore cannot import token. Each passes in the functions of token as [Tokens].
//
// Every program that verifies tokens imports this package. It must have no package-level variable that is computed at
// start, because the linker would keep that code in programs that issue nothing.
package issuing

import (
	"context"
	"time"

	"rescind"
)

// These are the defaults of a token.Verifier, and an Issuer's tokens stay within them.
const (
	DefaultMaxLifetime = 30 * 24 * time.Hour
	DefaultMaxDepth    = 16
)

// Tokens is the part of package token that an Issuer needs. A method without a comment forwards to the function of
// package token, or the method of token.Verifier, that has the same name. That verifier trusts only the Issuer.
type Tokens interface {
	// Refuse returns a *token.Error.
	Refuse(err error, check, reason string) error

	// Inspect verifies an access token or a token of type typ, without checking revocations.
	Inspect(raw, typ string) (*Verified, error)

	// Ahead returns the largest lead of another node's clock, as c has measured it and as tokens have shown it.
	Ahead(c Checker, now time.Time) time.Duration

	VerdictError(rescind.Verdict) error
	ConsumeError(error) error
	Readable(raw string) error
	Reason(error) string
	KnowsTime(Checker) bool
	Remembers(Checker) time.Duration
	VerifyProof(ctx context.Context, key string, r TokenRequest) (string, error)
	Complete(rescind.Revocation) (completed rescind.Revocation, before []rescind.Revocation)
}

// Verified is a token.Verified.
type Verified struct {
	Token rescind.Token
	Type  string
	Details
}

// Details are the methods of *token.Verified that an Issuer calls.
type Details interface {
	BoundKey() string
	Claims() []byte
	Decode(dst any) error
	Published(rescind.Revocation) (rescind.Revocation, bool)
	Session() rescind.Revocation
}

// TokenRequest has the fields of token.TokenRequest.
type TokenRequest struct{ Proofs, URLs []string }

// These are the interfaces of package token that have the same names.
type (
	Checker interface {
		Check(rescind.Token) rescind.Verdict
	}
	Revoker interface {
		Revoke(context.Context, rescind.Revocation, rescind.Ack) (rescind.Receipt, error)
	}
	Consumer interface {
		Consume(context.Context, rescind.Token, rescind.Mode) error
	}
	explainer interface {
		Explain(rescind.Token) []rescind.Finding
	}
	followingChecker interface {
		MaxLifetime() time.Duration
		ClusterLifetime() time.Duration
	}
)
