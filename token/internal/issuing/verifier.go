package issuing

import (
	"context"
	"time"

	"rescind"
)

// Verifier is a token.Verifier that trusts only the Issuer, together with the Issuer's token.IssuerClock. Package token
// documents the methods that have no comment here.
type Verifier interface {
	// Inspect verifies an access token or a token of type typ, without checking revocations.
	Inspect(raw, typ string) (*Verified, error)

	Readable(raw string) error
	VerifyProof(ctx context.Context, issuer, key string, r TokenRequest) (string, error)
	Complete(rescind.Revocation) (completed rescind.Revocation, before []rescind.Revocation)
	Ahead(now time.Time) time.Duration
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
	Revoker interface {
		Revoke(context.Context, rescind.Revocation, rescind.Ack) (rescind.Receipt, error)
	}
	Consumer interface {
		Consume(context.Context, rescind.Token, rescind.Mode) error
	}
)
