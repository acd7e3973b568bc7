package tokengrpc_test

import (
	"rescind/guard"
	"rescind/token"
	"rescind/token/tokengrpc"
)

// The table of docs/library/guard.md shows these calls. They are compiled here, because the library requires no gRPC.
func _(g *guard.Guard) {
	_ = tokengrpc.UnaryServerInterceptor(g.Verifier())
	_ = tokengrpc.StreamServerInterceptor(g.Verifier(), tokengrpc.EndWithToken(g.Node().(token.Watcher)))
}
