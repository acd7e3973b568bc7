package issuer

import (
	"context"

	"rescind/token"
	"rescind/token/internal/issuing"
)

// Refresh uses up a refresh token and returns the next tokens of its session
// (RFC 6749 section 6, RFC 9700 section 4.14.2). Neither the idle time-out nor
// the hard end of the session can be moved by presenting a token twice:
//
//   - The first use is revoked on this node's disk, with the time of use, before
//     Refresh returns.
//   - A retry, while the successor has not been used itself, gets that successor: a
//     client may lose an answer, and two tabs may refresh at once. Within
//     Config.RetryGrace it gets the very same tokens, later an access token that begins
//     then; see also Config.RetryInGraceOnly. It writes nothing, so the refresh token
//     expires when it would have.
//   - Everything else is reuse, by a thief or after one: the whole session is
//     revoked on every node and the error is ErrReused. If that revocation
//     fails or is unconfirmed, the error also matches the cause and its Status is 503.
//     Presenting the token again then repeats the revocation.
//
// This holds on every node whose Issuer has the same configuration and keys,
// since the successors are computed from the used token and its time of use,
// which the revocation carries. A retry on a node that has not yet heard of the
// first use counts as a first use there: it gets tokens with the same jti, so
// there is one successor, which can be used once; the later time of use then
// holds everywhere. That is so also where the keys are rotated in between. The
// grace is measured from the clock of the node that was first to the clock of the
// one that is asked: a difference of clocks shortens or lengthens it by as much.
//
// The error is ErrRevoked for a session that has ended, ErrExpired past a
// time-out, ErrStale or ErrNotReady where this node can't know or has no key that
// is not revoked; see Status. If
// revoking fails, nothing is issued and the error says why; where ctx ended
// meanwhile the token may have been used up, and a retry gets
// what it was used up for. Safe for concurrent use.
func (i *Issuer) Refresh(ctx context.Context, refreshToken string) (Pair, error) {
	return i.RefreshWith(ctx, refreshToken, RefreshOptions{})
}

// RefreshWith is Refresh for a client that the caller has recognised, or for tokens that differ
// from the last ones.
func (i *Issuer) RefreshWith(ctx context.Context, refreshToken string, o RefreshOptions) (Pair, error) {
	pair, err := i.core.RefreshWith(ctx, refreshToken, o.forCore())
	return Pair(pair), err
}

// RefreshOptions say who refreshes and what the next tokens differ in. The zero value takes
// any client and changes nothing. Whatever is refused leaves the refresh token as good as it was.
type RefreshOptions struct {
	// ClientID is the client that refreshes. A token that was issued to another is refused
	// with token.ErrOtherClient. Empty: clients are not compared.
	ClientID string

	// MayUse, if not nil, is asked about the client_id that the token was issued to, which
	// is "" where the login named none. Its error is returned as it is.
	MayUse func(clientID string) error

	// Request holds the DPoP proof, if there is one: the next tokens are then bound to its key
	// (RFC 9449 section 5). A refresh token that is bound is refused with token.ErrProof unless
	// the proof is by that key. Config.Checker must be a token.Consumer.
	Request token.TokenRequest

	// Confidential says that the client has authenticated. It may then change to another key.
	Confidential bool

	// DangerouslyWithoutProof takes a bound token without a proof, for a backend that has
	// authenticated the user itself. The next tokens stay bound to the same key.
	DangerouslyWithoutProof bool

	// Scope is what the access token may do, parted by blanks, where that is less than the
	// session may. What the session may not is refused with token.ErrScope. The next refresh
	// may have all again (RFC 6749 section 6). Empty: all.
	Scope string

	// Audience is the aud of the access token, where it is for fewer than the session is
	// (RFC 8707). Any other is refused with token.ErrTarget. Empty: all.
	Audience []string

	// Claims, if not nil, returns claims as they are now, such as the roles of the subject:
	// else they stay for as long as the session as they were at the login. They
	// replace those of the same name, and nil takes one out. Claims that the issuer sets
	// itself are refused. An error is returned as it is. It is called for a retry, too.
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

// RetireKeys tells the cluster which of Config.Keys have been replaced. An Issuer on a node
// that has missed the rotation then fails with ErrNotReady, where it would consume good
// refresh tokens for new ones that the other nodes refuse. Call it about once a minute; it
// writes once for each key. It returns an error, too, if this is such a node. Safe for
// concurrent use.
func (i *Issuer) RetireKeys(ctx context.Context) error {
	return i.core.RetireKeys(ctx)
}
