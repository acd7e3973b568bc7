package guard

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"

	"rescind"
	"rescind/internal/offline"
	"rescind/token"
)

// Backend is a node that a guard owns, with whatever runs beside it. Package auto has one. An application that opens
// its own node calls New, and needs no Backend.
type Backend interface {
	// Start starts the node, and does not wait until the node is ready. If Start fails, it leaves nothing open.
	Start() (Node, error)

	// Serve receives the guard's verifier and the name of its issuer, and returns when the node is ready.
	Serve(ctx context.Context, verifier *token.Verifier, issuer string) error

	// Close stops all that Start and Serve have started. It must be safe to call twice.
	Close() error
}

// settingsRecorder is a Backend whose node may keep the guard's settings in a database, or compare them with
// those of its parent.
type settingsRecorder interface {
	RecordSettings(context.Context, token.TrustedIssuer)
}

// followerBackend is a Backend whose node may be a follower, which can take Config.Lifetime from its parent.
type followerBackend interface {
	IsFollower() bool

	// AwaitParent waits until the follower is ready. It returns the parent's settings for the issuer own, or the zero
	// value if the parent states none.
	AwaitParent(ctx context.Context, own token.TrustedIssuer) (token.TrustedIssuer, error)
}

// Open returns a Guard that owns the node of b: Guard.Close closes b. Open checks cfg first, so that a mistake in cfg
// starts no node. ctx governs only the start.
func Open(ctx context.Context, b Backend, cfg Config) (*Guard, error) {
	ownLifetime := cfg.Lifetime
	follower, mayFollow := b.(followerBackend)
	inherits := ownLifetime == 0 && mayFollow && follower.IsFollower()
	if inherits {
		cfg.Lifetime = rescind.MaxLifetimeLimit // This stands for the parent's lifetime until that is known.
	}
	if err := cfg.checkKeys(); err != nil {
		return nil, fmt.Errorf("guard: %w", err)
	}

	node, err := b.Start()
	if err != nil {
		return nil, err
	}
	if inherits {
		if cfg, err = cfg.withParentLifetimes(ctx, follower, node); err != nil {
			return nil, errors.Join(err, b.Close())
		}
	}
	g, err := newGuard(context.WithoutCancel(ctx), node, cfg, ownLifetime)
	if err != nil {
		return nil, errors.Join(err, b.Close())
	}
	g.backend = b

	if recorder, ok := b.(settingsRecorder); ok {
		recorder.RecordSettings(ctx, g.issuer)
	}
	if err := b.Serve(ctx, g.verifier, g.issuer.Issuer); err != nil {
		return nil, errors.Join(err, g.Close())
	}

	// A follower may have learned its cluster's maximum token lifetime only after New checked it.
	if err := checkLifetime(ownLifetime, node); err != nil {
		return nil, errors.Join(err, g.Close())
	}
	return g, nil
}

// withParentLifetimes returns c with the parent's lifetimes, so that both give a token without iat the same date.
func (c Config) withParentLifetimes(ctx context.Context, follower followerBackend, node Node) (Config, error) {
	own, err := c.trustedIssuer()
	if err != nil {
		return c, err
	}
	parent, err := follower.AwaitParent(ctx, own)
	if err != nil {
		return c, err
	}

	c.Lifetime = token.Remembers(node)
	c.Issuer.AccessLifetime = cmp.Or(c.Issuer.AccessLifetime, parent.AccessLifetime)
	c.Issuer.RefreshLifetime = cmp.Or(c.Issuer.RefreshLifetime, parent.RefreshLifetime)
	return c, nil
}

// checkKeys returns the error that New would return for c with any node. It reads key files, but fetches nothing.
func (c Config) checkKeys() error {
	issuer, err := c.trustedIssuer()
	if err != nil {
		return err
	}

	verifier, err := token.NewVerifier(context.Background(), token.VerifierConfig{
		Checker:     offline.Node{Lifetime: c.Lifetime},
		MaxLifetime: c.Lifetime,
		Logger:      slog.New(slog.DiscardHandler),
	})
	if err != nil {
		return err
	}
	defer verifier.Close()

	if _, err := verifier.PrepareIssuers([]token.TrustedIssuer{issuer}); err != nil {
		return fmt.Errorf("%s: %w", c.keyField(err), errorInFields{error: err})
	}
	return nil
}
