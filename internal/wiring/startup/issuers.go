package startup

import (
	"context"
	"slices"

	"rescind/cluster"
	"rescind/internal/engine"
	"rescind/internal/issuertext"
	"rescind/token"
)

// RecordSettings tells a node how its verifier names and dates tokens. A member keeps that in its database, and sends
// it to its followers. A follower's verifier inherits from then on what its parent sends.
func RecordSettings(ctx context.Context, node Node, verifier *token.Verifier, entries ...issuertext.Entry) {
	switch n := node.(type) {
	case *cluster.Node:
		settings := engine.IssuerSettings{
			Claims:      issuertext.EntryTexts(entries...),
			IsTentative: slices.ContainsFunc(entries, func(entry issuertext.Entry) bool { return entry.IsTentative }),
		}
		engine.RecordSettings(ctx, (*engine.Node)(n), settings)
	case *followerAdapter:
		n.settings.SetOwn(verifier, entries...)
	}
}

// RecordedSettings is engine.RecordedSettings for a member, and returns nil for a follower.
func RecordedSettings(ctx context.Context, node Node) (map[string]string, error) {
	member, isMember := node.(*cluster.Node)
	if !isMember {
		return nil, nil
	}
	return engine.RecordedSettings(ctx, (*engine.Node)(member))
}
