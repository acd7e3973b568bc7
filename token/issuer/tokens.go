package issuer

import (
	"context"
	"time"

	"rescind"
	"rescind/token"
	"rescind/token/internal/issuing"
)

// tokens implements issuing.Tokens with package token and the verifier of an Issuer.
type tokens struct{ *Issuer }

func (tokens) Refuse(err error, check, reason string) error {
	return &token.Error{Check: check, Reason: reason, Err: err}
}

func (tokens) VerdictError(v rescind.Verdict) error      { return token.VerdictError(v) }
func (tokens) ConsumeError(err error) error              { return token.ConsumeError(err) }
func (tokens) Readable(raw string) error                 { return token.Readable(raw) }
func (tokens) Reason(err error) string                   { return token.Reason(err) }
func (tokens) KnowsTime(c issuing.Checker) bool          { return token.KnowsTime(c) }
func (tokens) Remembers(c issuing.Checker) time.Duration { return token.Remembers(c) }

func (t tokens) Ahead(c issuing.Checker, now time.Time) time.Duration {
	return max(token.ClocksAhead(c), t.clock.Ahead(now))
}

func (t tokens) Inspect(raw, typ string) (*issuing.Verified, error) {
	v, err := t.verifier.VerifyIgnoringRevocation(raw, token.Inspection{Types: []string{typ}})
	if err != nil {
		return nil, err
	}
	return &issuing.Verified{Token: v.Token, Type: v.Type, Details: (*token.Verified)(v)}, nil
}

func (t tokens) VerifyProof(ctx context.Context, key string, r issuing.TokenRequest) (string, error) {
	return t.verifier.VerifyProof(ctx, t.Name(), key, token.TokenRequest(r))
}
