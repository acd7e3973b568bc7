package issuer

import (
	"context"
	"log/slog"
	"time"

	"rescind/token/internal/issuing"
)

// Only says which other sessions a new login ends.
type Only uint8

const (
	// AnyNumber ends none.
	AnyNumber Only = iota

	// OnePerSubject ends every other session of the subject. Every check of such a session's
	// tokens asks the Checker once more, as for each that is dated later than its login. One-time
	// tokens stay valid unless they belong to a session. This takes two records per subject.
	OnePerSubject

	// OnePerClient ends the subject's other sessions at the same ClientID that
	// were opened with OnePerClient too. Every check of such a session's tokens
	// asks the Checker three times.
	OnePerClient
)

// LoginOptions are the particulars of a session; the zero value has none.
type LoginOptions struct {
	// ClientID is the application, as client_id (RFC 9068 section 2.2).
	ClientID string

	// Audience is the aud of the session's access tokens. With Config.Audience each must be
	// one of those, or a Verifier by Trust would refuse them. Empty: Config.Audience.
	Audience []string

	// Claims are added to both tokens and to those that refreshing gives, e.g.
	// roles. Claims that the issuer sets itself are refused.
	Claims map[string]any

	// BoundKey is the thumbprint (RFC 7638) of the client's DPoP key, to which all tokens of the
	// session are bound. Empty: they are bearer tokens until a refresh shows a proof.
	BoundKey string

	// AuthenticatedAt is when the user proved who it is, where that is some time ago:
	// the session begins then, and a password that was changed since opens none
	// (ErrSuperseded). With Only, that holds for what this node knows at the login. It is read
	// from this machine's clock. By another one that is ahead, a change within that difference
	// afterwards goes unnoticed where clocks of other nodes are as far ahead. The zero value
	// means now.
	AuthenticatedAt time.Time

	// Only says which other sessions are ended, on every node. Of logins at once one
	// stays, the one with the latest date; another fails with ErrSuperseded, or its
	// session ends as soon as the nodes have heard of each other. Two nodes that have not
	// can pick the same date, and then both sessions stay: once in 64 times if they
	// are asked within the same millisecond, and never with Config.StrictOnly.
	Only Only
}

// Login returns the first tokens of a new session of subject. They are dated
// later than every revocation of the subject known to the Checker, so that "log
// out everywhere, log in again" works within one millisecond. Where that would
// be more than 29 s ahead, because some node's clock is, the error is ErrTooSoon;
// it is ErrRevoked if the client is revoked for good, ErrNotReady if the signing key is
// and this node has no other yet, and an *rescind.InvalidError if subject or an option is not acceptable. ctx bounds
// the revocation that Only asks for. While subject is suspended, the error matches rescind.ErrSuspended. Safe
// for concurrent use.
func (i *Issuer) Login(ctx context.Context, subject string, o LoginOptions) (Pair, error) {
	pair, err := i.core.Login(ctx, subject, issuing.LoginOptions{
		ClientID: o.ClientID, Audience: o.Audience, Claims: o.Claims, BoundKey: o.BoundKey,
		AuthenticatedAt: o.AuthenticatedAt, Only: issuing.Only(o.Only),
	})
	return Pair(pair), err
}

// Pair is what a client gets from Login and Refresh. Its JSON form is the token
// response of RFC 6749 section 5.1; printed or logged, it hides the tokens.
type Pair struct {
	AccessToken  string `json:"access_token"`
	TokenType    string `json:"token_type"` // "Bearer", or "DPoP" for tokens that are bound to a key
	ExpiresIn    int    `json:"expires_in"` // of the access token, in seconds
	RefreshToken string `json:"refresh_token"`
	Scope        string `json:"scope,omitempty"` // of the access token, parted by blanks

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
