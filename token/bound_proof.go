package token

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"

	"rescind"
	"rescind/internal/base/secret"
	"rescind/internal/protocol/nodeapi"
	"rescind/token/internal/dpop"
)

// TokenRequest holds the DPoP evidence from a request to a token endpoint (RFC 9449 section 5). The zero value has
// none.
type TokenRequest struct {
	secret.Redacted[*TokenRequest]

	Proofs []string // the values of the header DPoP
	URLs   []string // the endpoint's public URLs; the proof must be for a POST to one of them
}

// VerifyProof verifies the DPoP proof of a request for tokens from issuer, marks the proof as used in the cluster,
// and returns the thumbprint of its key. If key is not empty, the thumbprint must equal it. The error is ErrProof,
// or the reason why the node could not record the use. VerifyProof is safe for concurrent use.
func (v *Verifier) VerifyProof(ctx context.Context, issuer, key string, r TokenRequest) (string, error) {
	want := expectedProof{issuer: issuer, request: dpop.Request{Key: key, Method: http.MethodPost}}
	if t := v.trust.Load().issuers[issuer]; t != nil {
		want.nonce = t.DPoPNonce
	}
	for _, raw := range r.URLs {
		if u, err := url.Parse(raw); err == nil {
			want.request.URLs = append(want.request.URLs, u)
		}
	}
	return v.verifyProof(ctx, r.Proofs, want)
}

// expectedProof describes what a DPoP proof must match.
type expectedProof struct {
	request dpop.Request
	issuer  string // The use of the proof is stored under this name.
	nonce   bool   // The proof needs a current nonce.
}

// verifyProof checks and consumes the proof of a request, and returns the thumbprint of its key.
func (v *Verifier) verifyProof(ctx context.Context, proofs []string, want expectedProof) (key string, err error) {
	now := v.config.Now()
	p, err := dpop.Read(proofs, want.request, now, v.node.KnowsTime)
	if err == nil && want.nonce {
		err = p.CheckNonce(v.node.Digest, now)
	}
	if err == nil {
		err = v.useProof(ctx, want.issuer, p)
	}
	if err != nil {
		return "", err
	}
	return p.Key(), nil
}

// useProof consumes a proof in the cluster, so that it cannot be replayed for as long as its iat is acceptable.
func (v *Verifier) useProof(ctx context.Context, issuer string, p dpop.Proof) error {
	if !v.node.Has(nodeapi.HasConsume) {
		return fmt.Errorf("token: DPoP replay protection needs a Checker that implements Consumer")
	}
	err := v.node.Consume(ctx, p.Use(issuer), rescind.Available)
	if errors.Is(err, rescind.ErrConsumed) || errors.Is(err, rescind.ErrRevoked) {
		return refuseProof("the DPoP proof has been used before")
	}
	if errors.Is(err, rescind.ErrPredated) { // The token may be good, so the client needs no new login.
		return refuseProof("the DPoP proof is older than the revocation list and may have been used; send a new proof")
	}
	return err
}
