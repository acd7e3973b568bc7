package issuer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"rescind"
	"rescind/token"
	"rescind/token/signing"
)

// Defaults and bounds of Config.
const (
	DefaultAccessLifetime = 15 * time.Minute
	DefaultRetryGrace     = 10 * time.Second
	MaxRetryGrace         = time.Minute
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
	config   Config
	verifier *token.Verifier // of its own refresh tokens

	// mu guards rotating: the jti of every refresh token that is being used
	// up, and every subject whose other sessions are being ended, with a channel that
	// is closed when that is done. Each thus has one user at a time on this node.
	mu       sync.Mutex
	rotating map[string]chan struct{}

	// claimed holds the refresh tokens that StrictRefresh has granted to this
	// node and that could not be used up yet, for the next try, and contested
	// when those that it had granted to another node were first asked about
	// here. Both forget a token when it has expired. Guarded by mu.
	claimed, contested map[string]claim

	unfinished unfinished

	// clock is shared with the verifiers that Trust configures.
	clock *token.IssuerClock

	spread func() rescind.Millis // see spreadOver

	refreshed, retried, reused atomic.Uint64
}

// Stats counts what an Issuer has seen since it was made, for metrics.
type Stats struct {
	Refreshed uint64 // refresh tokens used up
	Retried   uint64 // retries, which got the same successor
	Reused    uint64 // reuses, each of which ended a session
}

// Stats returns the counts so far. Safe for concurrent use.
func (i *Issuer) Stats() Stats {
	return Stats{i.refreshed.Load(), i.retried.Load(), i.reused.Load()}
}

// New returns an Issuer, or says what is wrong with c.
func New(c Config) (*Issuer, error) {
	c = c.owned()
	c.AccessLifetime = cmp.Or(c.AccessLifetime, DefaultAccessLifetime)
	c.SessionLifetime = cmp.Or(c.SessionLifetime, min(token.DefaultMaxLifetime, c.fixedLifetime()))
	c.RefreshLifetime = cmp.Or(c.RefreshLifetime, c.SessionLifetime)
	c.RetryGrace = cmp.Or(c.RetryGrace, DefaultRetryGrace)
	if c.Now == nil {
		c.Now = time.Now
	}
	c.Logger = cmp.Or(c.Logger, slog.Default()).With("component", "rescind")
	if err := c.validate(); err != nil {
		return nil, fmt.Errorf("issuer: Config: %w", err)
	}
	i := &Issuer{
		config: c, spread: spread, rotating: make(map[string]chan struct{}), claimed: make(map[string]claim),
		contested: make(map[string]claim), clock: new(token.IssuerClock),
	}
	v, err := token.NewVerifier(context.Background(), token.VerifierConfig{
		Issuers:     []token.TrustedIssuer{i.Trust()},
		Checker:     c.Checker,
		MaxLifetime: c.SessionLifetime,
		CacheTokens: -1, // a refresh token is used once
		Now:         c.Now,
	})
	if err != nil {
		return nil, err
	}
	i.verifier = v
	return i, nil
}

// owned returns c with copies of its strings, which may lie in a buffer that is used again.
func (c Config) owned() Config {
	c.Issuer, c.Audience, c.PublishedLists = strings.Clone(c.Issuer), owned(c.Audience), owned(c.PublishedLists)
	return c
}

func owned(list []string) []string {
	list = slices.Clone(list)
	for i, s := range list {
		list[i] = strings.Clone(s)
	}
	return list
}

func (c Config) validate() error {
	switch {
	case c.Keys.Public() == nil:
		return errors.New("no Keys; use signing.Generate or signing.Load")
	case c.Checker == nil || c.Revoker == nil:
		return errors.New("no Checker or Revoker; pass a *cluster.Node")
	case c.AccessLifetime < time.Second || c.AccessLifetime > c.RefreshLifetime || c.RefreshLifetime > c.SessionLifetime:
		return errors.New("lifetimes must satisfy 1 s <= AccessLifetime <= RefreshLifetime <= SessionLifetime")
	case c.SessionLifetime > c.fixedLifetime():
		return fmt.Errorf("a SessionLifetime of %v; the Checker remembers revocations for %v only: "+
			"raise its MaxLifetime on every node first", c.SessionLifetime, token.Remembers(c.Checker))
	case c.RetryGrace > MaxRetryGrace:
		return fmt.Errorf("a RetryGrace of %v; at most %v is allowed", c.RetryGrace, MaxRetryGrace)
	}
	return nil
}

// fixedLifetime returns the Checker's maximum lifetime, or rescind.MaxLifetimeLimit if that lifetime can change.
func (c Config) fixedLifetime() time.Duration {
	if _, following := c.Checker.(token.FollowingChecker); following {
		return rescind.MaxLifetimeLimit
	}
	return token.Remembers(c.Checker)
}

// sessionLifetime returns how long a session may live now.
func (i *Issuer) sessionLifetime() time.Duration {
	return min(i.config.SessionLifetime, token.Remembers(i.config.Checker))
}

// Name returns Config.Issuer.
func (i *Issuer) Name() string { return i.config.Issuer }

// Trust returns the configuration with which a Verifier in this process accepts
// the access tokens of i. It follows key rotation.
func (i *Issuer) Trust() token.TrustedIssuer {
	bound := token.BoundRefuse
	if _, once := i.config.Checker.(token.Consumer); once {
		bound = token.BoundCheck
	}
	return token.TrustedIssuer{
		Issuer:     i.config.Issuer,
		Audience:   i.config.Audience,
		Algorithms: signing.Algorithms(),
		Keys:       i.config.Keys,
		Clock:      i.clock,
		Types:      []string{token.TypeAccess},
		AuthTime:   true,

		SenderConstrained: bound,
		DPoPNonce:         i.config.DPoPNonce,
		PublishedLists:    i.config.PublishedLists,
	}
}

// RevokeKey revokes every token that the key called kid has signed or will sign,
// on every node, because it has leaked. If it signs here, Drop it first: logins
// and refreshes fail with ErrNotReady until another signs. Durable like Logout. Safe for concurrent use.
func (i *Issuer) RevokeKey(ctx context.Context, kid string, ack rescind.Ack) (rescind.Receipt, error) {
	key := rescind.Key{Scope: rescind.ScopeKID, Issuer: i.config.Issuer, ID: kid}
	return i.end(ctx, ack, rescind.Revocation{Key: key})
}

func refuse(err error, check, reason string) error {
	return &token.Error{Check: check, Reason: reason, Err: err}
}
