package startup

import (
	"context"

	"rescind/cluster"
	"rescind/internal/engine"
	"rescind/internal/issuertext"
	"rescind/token"
)

// RecordSettings tells a node how its verifier names and dates tokens. A member keeps that in its database, and sends
// it to its followers. A follower compares it with what its parent sends.
func RecordSettings(ctx context.Context, node Node, issuers ...token.TrustedIssuer) {
	texts := issuertext.Texts(issuers...)
	switch n := node.(type) {
	case *cluster.Node:
		engine.RecordSettings(ctx, (*engine.Node)(n), texts)
	case *followerAdapter:
		n.names.SetOwn(texts)
	}
}

// Counterpart returns the settings that a follower's parent has for the issuer own, or the zero value.
func Counterpart(node Node, own token.TrustedIssuer) token.TrustedIssuer {
	if f, isFollower := node.(*followerAdapter); isFollower {
		return f.names.Counterpart(own)
	}
	return token.TrustedIssuer{}
}
