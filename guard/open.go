package guard

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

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

// settingsRecorder is a Backend whose node may keep the guard's settings in a database.
type settingsRecorder interface {
	RecordSettings(context.Context, token.TrustedIssuer)
}

// Open returns a Guard that owns the node of b: Guard.Close closes b. Open checks cfg first, so that a mistake in cfg
// starts no node. ctx governs only the start.
func Open(ctx context.Context, b Backend, cfg Config) (*Guard, error) {
	if err := cfg.checkKeys(); err != nil {
		return nil, fmt.Errorf("guard: %w", err)
	}

	node, err := b.Start()
	if err != nil {
		return nil, err
	}
	g, err := New(context.WithoutCancel(ctx), node, cfg)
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
	if err := checkLifetime(cfg.Lifetime, node); err != nil {
		return nil, errors.Join(err, g.Close())
	}
	return g, nil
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
