package issuer

import (
	"context"

	"rescind/token"
	"rescind/token/internal/issuing"
)

// ownVerifier implements issuing.Verifier.
type ownVerifier struct {
	*token.Verifier
	*token.IssuerClock
}

func (ownVerifier) Readable(raw string) error { return token.Readable(raw) }

func (v ownVerifier) Inspect(raw, typ string) (*issuing.Verified, error) {
	t, err := v.VerifyIgnoringRevocation(raw, token.Inspection{Types: []string{typ}})
	if err != nil {
		return nil, err
	}
	return &issuing.Verified{Token: t.Token, Type: t.Type, Details: (*token.Verified)(t)}, nil
}

func (v ownVerifier) VerifyProof(ctx context.Context, issuer, key string, r issuing.TokenRequest) (string, error) {
	return v.Verifier.VerifyProof(ctx, issuer, key, token.TokenRequest(r))
}
