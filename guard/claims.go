package guard

import (
	"context"
	"errors"
	"time"

	"rescind"
	"rescind/internal/base/secret"
	"rescind/internal/logout"
	"rescind/internal/protocol/nodeapi"
	"rescind/token"
)

// Claims describe a token whose signature the application has verified itself, because the guard cannot: each user has
// a key, the times are text, or the token is a reset link. Never fill them from an unverified token.
//
// All methods of a Guard identify a token in the same way, so each of them sees the logouts that the others make.
type Claims struct {
	secret.Redacted[*Claims]

	// Raw is the token, and is required. The guard still recognises the token if its holder changes white space, the
	// spelling of Base64 or hexadecimal, or a JWT's signature. It refuses JSON serialisation, and over 1 MiB. Any other
	// change looks like a different token, which may escape the logout. Examples are a changed ECDSA signature outside
	// a JWT, and respelled Base64 that directly follows a prefix. For such a format, set Raw to the Base64 encoding of
	// the bytes that the signature covers.
	Raw string

	// ID, User and Session are optional, and count in addition to those that the guard can read in Raw. LogoutUser and
	// Suspend reach only a token with a user.
	ID, User, Session string

	// IssuedAt and ExpiresAt are required, and at most Config.Lifetime apart. If the token states no time of issue,
	// subtract its lifetime from ExpiresAt.
	IssuedAt, ExpiresAt time.Time
}

// CheckClaims is Check for a token that the application has verified. It checks the times and the revocations, but not
// the token's purpose. Incomplete claims give a *rescind.InvalidError that names the field.
func (g *Guard) CheckClaims(ctx context.Context, c Claims) error {
	_, err := g.verifier.Observe(ctx, g.verifiedByApp(c).Verify)
	return advise(err)
}

// LogoutClaims is LogoutToken for a token that the application has verified. It ends the session, or else the token.
func (g *Guard) LogoutClaims(ctx context.Context, c Claims) error {
	plan := g.verifiedByApp(c).PlanLogout()
	out, err := g.logouts.CarryOut(ctx, plan, fromApplication, logout.Wait{})
	return advise(g.logoutError(ctx, out, err))
}

// UseOnce is CheckClaims for a token that works once, such as a reset link. It returns nil for the first use, and
// afterwards an error that matches token.ErrConsumed.
//
// At most one use succeeds in the whole cluster if the node has a database or the setting one-time.strict. For a
// follower, its member must have one of them. Otherwise two replicas that get the token at the same moment may both
// accept it. Replicas with the list in memory still refuse a use that starts after the first one has returned, because
// UseOnce waits for them as a logout does.
func (g *Guard) UseOnce(ctx context.Context, c Claims) error {
	node := g.logouts.Node
	if !node.Has(nodeapi.HasConsume) {
		return errors.New("guard: UseOnce needs a node that implements token.Consumer, such as a member or a follower")
	}

	charge := func(t *token.Verified) error {
		step := t.ByHolder(t.This())
		return g.logouts.Charge(step.User, step.Revocation, step.Before...)
	}
	err := g.verifiedByApp(c).Consume(nodeapi.AsUrgentUse(ctx), strictIfOn{node: node}, rescind.Strict, charge)
	return advise(err)
}

func (g *Guard) verifiedByApp(c Claims) token.AppVerified {
	return g.verifier.VerifiedByApp(g.issuer.Get().Issuer, token.OwnClaims{
		Raw: c.Raw, ID: c.ID, User: c.User, Session: c.Session, IssuedAt: c.IssuedAt, ExpiresAt: c.ExpiresAt,
	})
}

// strictIfOn consumes a token in the requested mode if the node has strict mode, and otherwise in rescind.Available. A
// follower learns only from the error rescind.ErrStrictOff that its member lacks strict mode.
type strictIfOn struct{ node *nodeapi.Adapter }

func (c strictIfOn) Consume(ctx context.Context, t rescind.Token, mode rescind.Mode) error {
	if c.node.HasStrictMode() {
		if err := c.node.Consume(ctx, t, mode); !errors.Is(err, rescind.ErrStrictOff) {
			return err
		}
	}
	return c.node.Consume(ctx, t, rescind.Available)
}
