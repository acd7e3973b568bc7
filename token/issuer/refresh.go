package issuer

import (
	"context"

	"rescind/token"
	"rescind/token/internal/issuing"
)

// Refresh consumes a refresh token and returns the next tokens of its session (RFC 6749 section 6, RFC 9700 section
// 4.14.2). Presenting a token twice extends neither the idle timeout nor the absolute timeout:
//
//   - On the first use, the token's generation and the time of use are on this node's disk before Refresh returns.
//     All refreshes of a session share one record, a [rescind.Counter], if Config.Checker is a node that reports
//     KeepsCounters. Otherwise each refresh stores a record.
//   - A retry gets the same successor, provided that the successor has not been used. This allows for a lost
//     response, or two tabs that refresh at once. Within Config.RetryGrace the retry gets identical tokens; later
//     it gets a newly dated access token. See also Config.RetryInGraceOnly. A retry writes nothing, and does not
//     change when the successor expires.
//   - Any other use indicates theft. The whole session is revoked on every node, and the error is token.ErrReused.
//     If that revocation fails or is unconfirmed, the error also matches the cause and its token.Status is 503.
//     Presenting the token again then repeats the revocation.
//
// These rules hold across all nodes whose Issuers have the same configuration and keys, because a successor is
// derived from the used token and the time of use in its record. A node that has not yet received the first use
// treats a retry as a first use. It issues tokens with the same jti, even after a key rotation, so there is still
// only one successor, and the later time of use wins on all nodes. The grace period starts by the first node's
// clock and is checked by the second node's, so clock skew shortens or lengthens it.
//
// The error is token.ErrRevoked if the session has ended, and token.ErrExpired after a timeout. It is
// token.ErrStale or token.ErrNotReady if this node cannot decide, or has no unrevoked signing key; see
// token.Status. If revoking the used token fails, Refresh issues nothing and returns the cause. If ctx ends during
// the call, the token may have been consumed, and a retry gets its successor. Refresh is safe for concurrent use.
func (i *Issuer) Refresh(ctx context.Context, refreshToken string) (Pair, error) {
	return i.RefreshWith(ctx, refreshToken, RefreshOptions{})
}

// RefreshWith is like Refresh, with options to check the client and to change the next tokens.
func (i *Issuer) RefreshWith(ctx context.Context, refreshToken string, o RefreshOptions) (Pair, error) {
	pair, err := i.core.RefreshWith(ctx, refreshToken, o.forCore())
	return Pair(pair), err
}

// RefreshOptions identifies the client of a refresh and adjusts the next tokens. The zero value accepts any client
// and changes nothing. A refresh that is rejected because of an option does not consume the refresh token.
type RefreshOptions struct {
	// ClientID, if not empty, is the client that makes the request. A token that was issued to another client is
	// rejected with token.ErrOtherClient.
	ClientID string

	// MayUse, if not nil, is called with the client_id that the token was issued to, which is "" if the login had
	// none. If it returns an error, the refresh fails with that error.
	MayUse func(clientID string) error

	// Request holds the DPoP proof, if any. The next tokens are bound to the proof's key (RFC 9449 section 5). A
	// bound refresh token is rejected with token.ErrProof unless the proof is signed with its key. DPoP requires
	// Config.Checker to be a token.Consumer.
	Request token.TokenRequest

	// Confidential indicates that the client has authenticated, which allows it to switch to another DPoP key.
	Confidential bool

	// DangerouslyWithoutProof accepts a bound token without a proof, for a backend that has authenticated the user
	// itself. The next tokens stay bound to the same key.
	DangerouslyWithoutProof bool

	// Scope, if not empty, narrows the access token to these space-separated scopes. A scope that the session lacks
	// is rejected with token.ErrScope. The next refresh can have all of the session's scopes again (RFC 6749
	// section 6).
	Scope string

	// Audience, if not empty, narrows the access token's aud to some of the session's audiences (RFC 8707). Any
	// other audience is rejected with token.ErrTarget.
	Audience []string

	// Claims, if not nil, returns up-to-date claims, such as the subject's current roles. Without it, claims keep
	// their values from the login. Each returned claim replaces the claim of the same name, and a nil value removes
	// it. It is an error to return a claim that the issuer sets itself. An error from Claims is returned unchanged.
	// Claims is also called for a retry.
	Claims func(ctx context.Context, refreshToken *token.Verified) (map[string]any, error)
}

func (o RefreshOptions) forCore() issuing.RefreshOptions {
	options := issuing.RefreshOptions{
		ClientID: o.ClientID, MayUse: o.MayUse, Request: issuing.TokenRequest(o.Request), Confidential: o.Confidential,
		DangerouslyWithoutProof: o.DangerouslyWithoutProof, Scope: o.Scope, Audience: o.Audience,
	}
	if o.Claims != nil {
		options.Claims = func(ctx context.Context, v *issuing.Verified) (map[string]any, error) {
			return o.Claims(ctx, v.Details.(*token.Verified))
		}
	}
	return options
}

// RetireKeys records in the cluster which of Config.Keys have been replaced. An Issuer on a node that has missed
// the rotation then fails with token.ErrNotReady, instead of exchanging valid refresh tokens for tokens that other
// nodes reject. RetireKeys also returns an error if this node has missed a rotation.
//
// Call it about once a minute. It writes only once for each key, and is safe for concurrent use.
func (i *Issuer) RetireKeys(ctx context.Context) error {
	return i.core.RetireKeys(ctx)
}
