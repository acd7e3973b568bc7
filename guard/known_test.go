package guard_test

import (
	"bytes"
	"testing"

	"rescind"
	"rescind/cluster"
	"rescind/guard"
	"rescind/internal/protocol/nodeapi"
)

// checkerFor returns the checker that a verifier of node keeps with a cached token.
func checkerFor(node nodeapi.Checker) nodeapi.Checker {
	return nodeapi.Adapt(node).CheckerFor(node, rescind.Token{})
}

// A member lets a cached token keep its hashes. The token must still see each later revocation.
func TestKnownTokenSeesLaterRevocations(t *testing.T) {
	withGuard(t, guard.Config{}, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
		if node := nodeapi.Checker(g.Node()); checkerFor(node) == node {
			t.Error("the member remembers no hashes")
		}
		for _, scope := range []rescind.Scope{rescind.ScopeJTI, rescind.ScopeSID, rescind.ScopeSub, rescind.ScopeClientID} {
			id := "of-" + scope.String()
			raw := mint(claims{"jti": id, "sid": id, "sub": id, "client_id": id})
			want(t, call(me(g), "/", raw), 200, id)
			want(t, call(me(g), "/", raw), 200, id)

			key := rescind.Key{Scope: scope, Issuer: guard.DefaultIssuer, ID: id}
			must(g.Node().Revoke(t.Context(), rescind.Revocation{Key: key}, rescind.AckLocal))
			want(t, call(me(g), "/", raw), 401, "revoked")
		}
	})
}

// refusingWrapper inherits the method CheckerFor of its node.
type refusingWrapper struct{ *cluster.Node }

func (refusingWrapper) Check(rescind.Token) rescind.Verdict { return rescind.Revoked }

func TestKnownTokensBypassNoWrapper(t *testing.T) {
	node := openMember(t, cluster.Config{DataDir: t.TempDir()})
	for _, wrapper := range []nodeapi.Checker{refusingWrapper{node}, &refusingWrapper{node}} {
		if got := checkerFor(wrapper).Check(rescind.Token{}); got != rescind.Revoked {
			t.Errorf("%T: got %v, want the wrapper's verdict", wrapper, got)
		}
	}
}
