package issuer

import (
	"context"
	"log/slog"
	"time"

	"rescind/token/internal/issuing"
)

// Only selects which of the subject's other sessions a new login ends.
type Only uint8

const (
	// AnyNumber ends no other session.
	AnyNumber Only = iota

	// OnePerSubject ends every other session of the subject. One-time tokens stay valid unless they belong to a
	// session. It stores two records per subject, and each check of the new session's tokens needs one extra call
	// of the Checker.
	OnePerSubject

	// OnePerClient ends the subject's other sessions that have the same ClientID and were also opened with
	// OnePerClient. Each check of such a session's tokens calls the Checker three times.
	OnePerClient
)

// LoginOptions configures a new session. All fields are optional.
type LoginOptions struct {
	// ClientID is the application, as client_id (RFC 9068 section 2.2).
	ClientID string

	// Audience is the aud of the session's access tokens. Empty means Config.Audience. If Config.Audience is set,
	// each value must be in it, or a verifier configured with Trust would reject the tokens.
	Audience []string

	// Claims are additional claims, such as roles, for both tokens and for all tokens refreshed from them. It is an
	// error to pass a claim that the issuer sets itself.
	Claims map[string]any

	// BoundKey is the thumbprint (RFC 7638) of the client's DPoP key, to which all tokens of the session are bound.
	// If it is empty, they are bearer tokens until a refresh presents a proof.
	BoundKey string

	// AuthenticatedAt is when the user authenticated, by this machine's clock. The zero value means now. The
	// session starts at that time, so Login fails with token.ErrSuperseded if the password has changed since. With
	// Only, this check uses only the revocations that this node has at the time of the login.
	//
	// If the time comes from a clock that runs ahead, and other nodes' clocks are equally far ahead, a password
	// change within that offset after the authentication is missed.
	AuthenticatedAt time.Time

	// Only selects which other sessions the login ends, on every node. Of several concurrent logins, the one with
	// the latest timestamp survives. Each of the others fails with token.ErrSuperseded, or its session ends once
	// the revocations have replicated.
	//
	// Two nodes can choose the same timestamp, and both sessions then survive. This happens once in 64 times for
	// logins within the same millisecond, and never with Config.StrictOnly.
	Only Only
}

// Login starts a session for subject and returns its first tokens. They are dated after every revocation of the
// subject that the Checker has, so a login immediately after "log out everywhere" works. ctx bounds the revocation
// that o.Only causes. Login is safe for concurrent use.
//
// Its errors include:
//   - *rescind.InvalidError if subject or an option is invalid;
//   - rescind.ErrSuspended while subject is suspended;
//   - token.ErrRevoked if the client is revoked regardless of issue time;
//   - token.ErrNotReady if the signing key is revoked and this node has no other key yet;
//   - token.ErrTooSoon if the tokens would be dated more than 29 s ahead, because some node's clock is fast.
func (i *Issuer) Login(ctx context.Context, subject string, o LoginOptions) (Pair, error) {
	pair, err := i.core.Login(ctx, subject, issuing.LoginOptions{
		ClientID: o.ClientID, Audience: o.Audience, Claims: o.Claims, BoundKey: o.BoundKey,
		AuthenticatedAt: o.AuthenticatedAt, Only: issuing.Only(o.Only),
	})
	return Pair(pair), err
}

// Pair holds the tokens that Login and Refresh return. Its JSON form is the token response of RFC 6749 section 5.1.
// The tokens are redacted when a Pair is printed or logged.
type Pair struct {
	AccessToken  string `json:"access_token"`
	TokenType    string `json:"token_type"` // "Bearer", or "DPoP" for tokens that are bound to a key
	ExpiresIn    int    `json:"expires_in"` // the access token's lifetime in seconds
	RefreshToken string `json:"refresh_token"`
	Scope        string `json:"scope,omitempty"` // the access token's scopes, separated by spaces

	// SessionID, Subject and ClientID are the sid, sub and client_id of both tokens.
	SessionID string `json:"-"`
	Subject   string `json:"-"`
	ClientID  string `json:"-"`

	// Unconfirmed reports that other sessions were ended for this one, and that too few nodes have acknowledged
	// their revocation. The tokens are valid.
	Unconfirmed bool `json:"-"`
}

// String hides the tokens from fmt.
func (p Pair) String() string { return "issuer.Pair(redacted)" }

// GoString hides the tokens from fmt's %#v.
func (p Pair) GoString() string { return p.String() }

// LogValue hides the tokens from log/slog.
func (p Pair) LogValue() slog.Value { return slog.StringValue(p.String()) }
