package issuer

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"rescind"
	"rescind/token"
	"rescind/token/internal/issuing"
	"rescind/token/jwe"
	"rescind/token/signing"
)

// Defaults and bounds of Config.
const (
	DefaultAccessLifetime = issuing.DefaultAccessLifetime // 15 minutes
	DefaultRetryGrace     = issuing.DefaultRetryGrace     // 10 seconds
	MaxRetryGrace         = issuing.MaxRetryGrace         // 1 minute
)

// Config configures an Issuer. Issuer, Keys, Checker and Revoker are
// required.
type Config struct {
	// Issuer is the iss of every token.
	Issuer string

	// Audience is the aud of access tokens. Empty means none. The aud of
	// refresh tokens is Issuer, so that no API takes them for its own.
	Audience []string

	// Keys sign the tokens.
	Keys *signing.KeySet

	// EncryptionKeys hide the claims from clients. The first key that is not DecryptOnly encrypts every token after
	// it is signed, and all of them decrypt; see jwe.Load and SetEncryptionKeys. Tokens that are only signed stay
	// valid. Empty means that tokens are not encrypted.
	EncryptionKeys []jwe.Key

	// PublishedLists are as in TrustedIssuer. The entry of a session's tokens is
	// what LoginOptions.Claims has as status: whoever logs in allots it, to one
	// session only. Logging out and reuse revoke it together with the session;
	// logouts of a whole subject can't, since an Issuer keeps no sessions.
	PublishedLists []string

	// AccessLifetime is how long an access token lives. 0 means
	// DefaultAccessLifetime.
	AccessLifetime time.Duration

	// RefreshLifetime is the idle time-out: how long a refresh token lives. 0
	// means SessionLifetime.
	RefreshLifetime time.Duration

	// SessionLifetime is the hard time-out: no token of a session expires
	// later than this after its login. It must not exceed the cluster's maximum
	// lifetime, for which a revoked session is remembered; that is checked where the
	// Checker is a LifetimeChecker. 0 means DefaultMaxLifetime, or the Checker's if
	// that is less. With a token.FollowingChecker, the Checker's current lifetime also limits sessions.
	SessionLifetime time.Duration

	// Checker and Revoker are the node: the same *cluster.Node for both. Other
	// nodes know of a refresh as soon as the revocation of the used token has
	// arrived there.
	Checker token.Checker
	Revoker token.Revoker

	// StrictRefresh, if not nil, is asked in mode rescind.Strict before a refresh
	// token is used up, so that two nodes that have not heard of each other's
	// refresh can't both answer one: the same *cluster.Node, with OneTime
	// configured. The slower one fails with ErrUndecided, a 503, and a retry
	// once it has heard gets the same tokens. Without a quorum nobody can
	// refresh, and a node that dies between the two steps has used up the token
	// for nothing: retries then fail with ErrRevoked, a 401, once longer than
	// RetryGrace and rescind.MaxClockSkew have passed since the first of them,
	// and the user must sign in again. nil: both answer, with tokens of
	// the same jti.
	StrictRefresh token.Consumer

	// StrictOnly, if not nil, is asked in mode rescind.Strict for the date of each session that
	// ends others (LoginOptions.Only, LogoutOthers), so that no two nodes give the same one, and
	// both sessions stay: the slower login fails with ErrSuperseded. Without a quorum nobody
	// begins such a session. nil: see LoginOptions.Only for how seldom that happens.
	StrictOnly token.Consumer

	// RetryGrace is how long after a refresh a retry with the same refresh
	// token gets the same tokens; see Refresh. 0 means DefaultRetryGrace;
	// negative means none: every second use is reuse. At most MaxRetryGrace.
	RetryGrace time.Duration

	// RetryInGraceOnly takes every retry after the grace for theft. Otherwise a used
	// refresh token may be presented until its successor is used: a client on a bad
	// network that has lost the answer is not logged out. The price is that a thief who
	// refreshes after each refresh of the user, and before the next one, is not noticed.
	RetryInGraceOnly bool

	// DPoPNonce is as in token.TrustedIssuer, for refreshes and for checks by Trust.
	DPoPNonce bool

	// OnReuse, if not nil, is told of the refresh token that was used again,
	// once its session is revoked or that has failed. It runs within Refresh,
	// on any goroutine, and must not block.
	OnReuse func(rescind.Token)

	// Ack is the write concern of the revocations made here. The zero value
	// leaves it to the node.
	Ack rescind.Ack

	// Now is the clock. nil means time.Now.
	Now func() time.Time

	// Logger is told of reused refresh tokens. nil means slog.Default().
	Logger *slog.Logger
}

// Issuer issues and refreshes tokens that can be revoked well: each has a jti,
// a session (sid) and a time of issue in milliseconds. It is safe for concurrent
// use and keeps no sessions; what is logged out is known to the cluster.
type Issuer struct {
	// core does the work. It is a separate package because the deprecated token.Issuer uses it too, and package token
	// cannot import this one.
	core *issuing.Issuer

	verifier *token.Verifier    // verifies this issuer's refresh tokens
	clock    *token.IssuerClock // is shared with the verifiers that Trust configures

	rekeying  sync.Mutex // keeps encrypter and the decryption keys of verifier in step
	encrypter atomic.Pointer[jwe.Encrypter]
}

// Stats counts what an Issuer has seen since it was made, for metrics.
type Stats struct {
	Refreshed uint64 // refresh tokens used up
	Retried   uint64 // retries, which got the same successor
	Reused    uint64 // reuses, each of which ended a session
}

// Stats returns the counts so far. Safe for concurrent use.
func (i *Issuer) Stats() Stats {
	return Stats(i.core.Stats())
}

// New returns an Issuer, or says what is wrong with c.
func New(c Config) (*Issuer, error) {
	i := &Issuer{clock: new(token.IssuerClock)}
	encrypter, err := jwe.NewEncrypter(c.EncryptionKeys)
	if err != nil {
		return nil, fmt.Errorf("issuer: Config: %w", err)
	}
	i.encrypter.Store(encrypter)
	i.core, err = issuing.New(issuing.Config{
		Issuer: c.Issuer, Audience: c.Audience, Keys: c.Keys, PublishedLists: c.PublishedLists,
		AccessLifetime: c.AccessLifetime, RefreshLifetime: c.RefreshLifetime, SessionLifetime: c.SessionLifetime,
		Checker: c.Checker, Revoker: c.Revoker, StrictRefresh: c.StrictRefresh, StrictOnly: c.StrictOnly,
		RetryGrace: c.RetryGrace, RetryInGraceOnly: c.RetryInGraceOnly, DPoPNonce: c.DPoPNonce, OnReuse: c.OnReuse,
		Ack: c.Ack, Now: c.Now, Logger: c.Logger, Encrypt: i.encrypt,
	}, tokens{i})
	if err != nil {
		return nil, err
	}
	i.verifier, err = token.NewVerifier(context.Background(), token.VerifierConfig{
		Issuers:     []token.TrustedIssuer{i.Trust()},
		Checker:     c.Checker,
		MaxLifetime: i.core.Config.SessionLifetime,
		CacheTokens: -1, // a refresh token is used once
		Now:         c.Now,
	})
	if err != nil {
		return nil, err
	}
	return i, nil
}

// Name returns Config.Issuer.
func (i *Issuer) Name() string { return i.core.Config.Issuer }

// Trust returns the configuration with which a Verifier in this process accepts
// the access tokens of i. It follows the rotation of signing keys, but not SetEncryptionKeys.
func (i *Issuer) Trust() token.TrustedIssuer {
	bound := token.BoundRefuse
	if _, once := i.core.Config.Checker.(token.Consumer); once {
		bound = token.BoundCheck
	}
	return token.TrustedIssuer{
		Issuer:     i.core.Config.Issuer,
		Audience:   i.core.Config.Audience,
		Algorithms: signing.Algorithms(),
		Keys:       i.core.Config.Keys,
		Clock:      i.clock,
		Types:      []string{token.TypeAccess},
		AuthTime:   true,

		DecryptionKeys:    i.encrypter.Load().Keys(),
		SenderConstrained: bound,
		DPoPNonce:         i.core.Config.DPoPNonce,
		PublishedLists:    i.core.Config.PublishedLists,
	}
}

// RevokeKey revokes every token that the key called kid has signed or will sign,
// on every node, because it has leaked. If it signs here, Drop it first: logins
// and refreshes fail with ErrNotReady until another signs. Durable like Logout. Safe for concurrent use.
func (i *Issuer) RevokeKey(ctx context.Context, kid string, ack rescind.Ack) (rescind.Receipt, error) {
	return i.core.RevokeKey(ctx, kid, ack)
}
