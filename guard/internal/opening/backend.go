package opening

import (
	"context"

	"rescind/guard"
	"rescind/guard/internal/host"
	"rescind/token"
)

// Backend is the guard.Backend of every package that opens a guard.
type Backend struct {
	Package    string // Each error of the start begins with this name.
	IsFollower bool   // See host.Link.

	// StartNode reads the settings and starts the node. It does not wait until the node is ready, and leaves nothing
	// open if it fails.
	StartNode func() (Started, error)

	started Started
}

// Started is a node that has been started.
type Started struct {
	host.Link // The Backend sets the field IsFollower.

	Node guard.Node

	// ServeAdmin starts the admin server. It is nil if there is none.
	ServeAdmin func(verifier *token.Verifier, issuer string) error

	// Close stops the node and the admin server. It must be safe to call twice.
	Close func() error
}

// Start implements guard.Backend.
func (b *Backend) Start() (_ guard.Node, err error) {
	if b.started, err = b.StartNode(); err != nil {
		return nil, Error(b.Package, err)
	}
	return b.started.Node, nil
}

// Link returns what guard.Open needs beyond guard.Backend.
func (b *Backend) Link() host.Link {
	link := b.started.Link
	link.IsFollower = b.IsFollower
	link.AwaitReady = b.awaitReady
	return link
}

// Serve implements guard.Backend. It starts the admin server before it waits for the node, so that 'rescind status' can
// show why a replica is not ready.
func (b *Backend) Serve(ctx context.Context, verifier *token.Verifier, issuer string) error {
	if b.started.ServeAdmin != nil {
		if err := b.started.ServeAdmin(verifier, issuer); err != nil {
			return Error(b.Package, err)
		}
	}
	return b.awaitReady(ctx)
}

func (b *Backend) awaitReady(ctx context.Context) error {
	if b.started.AwaitReady == nil {
		return nil
	}
	return Error(b.Package, b.started.AwaitReady(ctx))
}

// Close implements guard.Backend.
func (b *Backend) Close() error { return b.started.Close() }
