// Package member is the backend of a guard whose node is a member without an admin server. Packages sqlguard and
// gossipguard differ only in the variables that they read, and in the drivers that they link.
package member

import (
	"context"

	"rescind/cluster"
	"rescind/guard"
	"rescind/guard/internal/opening"
	"rescind/internal/logout/issuertext"
	"rescind/internal/storage/issuerrow"
	"rescind/token"
)

// Kind is what distinguishes the packages that open a member.
type Kind struct {
	Package string // Each error begins with this name.
	Drivers cluster.Drivers

	// Describe reads the settings. Its result may lack the key, if the database stores one.
	Describe func() (cluster.Config, error)
}

// Open starts the member, and returns its guard once the member is ready. ctx governs only that wait.
func (k Kind) Open(ctx context.Context, cfg guard.Config) (*guard.Guard, error) {
	return guard.Open(ctx, &backend{Kind: k, starting: ctx}, cfg)
}

type backend struct {
	Kind
	starting context.Context // This is the context of Open.
	node     *cluster.Node   // Start sets this field.
}

// Start reads the settings and starts the node.
func (b *backend) Start() (guard.Node, error) {
	cfg, err := b.Describe()
	if err != nil {
		return nil, opening.Error(b.Package, err)
	}
	if cfg, err = cfg.WithStoredKey(b.starting); err != nil {
		return nil, opening.Error(b.Package, err)
	}
	cfg.Drivers = b.Drivers
	if b.node, err = cluster.Start(cfg); err != nil {
		return nil, opening.Error(b.Package, err)
	}
	return b.node, nil
}

// RecordSettings keeps the guard's settings in the database, and sends them to the followers.
func (b *backend) RecordSettings(ctx context.Context, _ *token.Verifier, entry issuertext.Entry) {
	settings := cluster.IssuerSettings{Claims: issuertext.Texts(entry.TrustedIssuer), Standing: entry.Standing}
	b.node.RecordSettings(ctx, settings)
}

// SettingsReader returns a reader of the settings in the node's database, or nil.
func (b *backend) SettingsReader() issuerrow.Reader { return b.node.SettingsReader() }

// Serve waits for the node.
func (b *backend) Serve(ctx context.Context, _ *token.Verifier, _ string) error {
	reasons := func() []string { return cluster.Words(b.node.Status().Reasons) }
	return opening.Error(b.Package, opening.AwaitReady(ctx, b.node, reasons))
}

// Close stops the node, which hands its unconfirmed revocations to a peer and ends its registration in the database.
func (b *backend) Close() error { return b.node.Close() }
