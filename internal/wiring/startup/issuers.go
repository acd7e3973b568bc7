package startup

import (
	"context"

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
		var issuers []token.TrustedIssuer
		for _, entry := range entries {
			issuers = append(issuers, entry.TrustedIssuer)
		}
		engine.RecordSettings(ctx, (*engine.Node)(n), issuertext.Texts(issuers...))
	case *followerAdapter:
		n.settings.SetOwn(verifier, entries...)
	}
}
