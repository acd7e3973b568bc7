package compare

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"

	"rescind"
	"rescind/bench/internal/fixture"
	"rescind/cluster"
	"rescind/token"
)

// inProcess is an API that embeds a node.
func inProcess(node *cluster.Node, v *token.Verifier) api {
	return api{
		check: func(_ context.Context, t *fixture.Token) (bool, error) {
			_, err := v.Verify(t.Raw)
			if errors.Is(err, token.ErrRevoked) {
				return true, nil
			}
			return false, err
		},
		revoked: func(_ context.Context, t *fixture.Token) (bool, error) {
			verdict := node.Check(t.Claims)
			if verdict != rescind.Valid && verdict != rescind.Revoked {
				return false, fmt.Errorf("the node answers %v", verdict)
			}
			return verdict == rescind.Revoked, nil
		},
		revoke: func(ctx context.Context, id string) error { return fixture.Revoke(ctx, node, id) },
	}
}

// sidecar is an API beside which a node runs as a process of its own.
func sidecar(node *fixture.RemoteNode) api {
	return api{
		check:  func(ctx context.Context, t *fixture.Token) (bool, error) { return node.Check(ctx, t.Raw) },
		revoke: func(ctx context.Context, id string) error { return fixture.Revoke(ctx, node, id) },
	}
}

// introspecting is an API that asks an authorization server about each token (RFC
// 7662). The server is one of our nodes, which has the answer in its memory.
func introspecting(node *fixture.RemoteNode) api {
	a := sidecar(node)
	a.check = func(ctx context.Context, t *fixture.Token) (bool, error) {
		var answer struct{ Active bool }
		err := node.Administer(ctx, http.MethodPost, "/oauth2/introspect", url.Values{"token": {t.Raw}}.Encode(),
			&answer)
		return err == nil && !answer.Active, err
	}
	return a
}

// startRescind starts one gossip cluster of four members: two nodes in this process and two sidecars.
func (c *comparison) startRescind(ctx context.Context) error {
	members, err := c.f.StartCluster(ctx, fixture.ClusterConfig{
		Transports: "gossip", Nodes: 2, Revoked: c.revoked,
		Processes: fixture.ProcessConfig{
			Count: 2, Program: c.program, Signer: c.pool, Seeds: 1, Names: []string{"sidecar0", "sidecar1"},
		},
	})
	if err != nil {
		return err
	}
	remotes := [2]*fixture.RemoteNode{members.Processes[0].RemoteNode, members.Processes[1].RemoteNode}
	sidecars := []*fixture.Service{members.Processes[0].Service, members.Processes[1].Service}
	for _, s := range sidecars { // after an outage, a restart must wait for readiness and not only for the listener
		s.Ready = fixture.NodeIsReady
	}
	var cached, first [2]api
	for i, node := range members.Nodes {
		with, err1 := c.f.Verifier(node, c.pool.Trust, 0)
		without, err2 := c.f.Verifier(node, c.pool.Trust, -1)
		if err := cmp.Or(err1, err2); err != nil {
			return err
		}
		cached[i], first[i] = inProcess(node, with), inProcess(node, without)
		first[i].revoked = nil
	}
	nodeBytes := float64(members.Nodes[1].Status().Filter.Bytes)
	metrics, err := remotes[1].Metrics(ctx)
	sidecarBytes := metrics["rescind_revocations_bytes"]
	c.subjects = append(c.subjects, &contender{
		key: "inprocess", name: "Rescind in process", apis: cached, peer: sidecars[1],
		bytes: nodeBytes, inBytes: "Bloom filter and exact set",
		setup: "token.Verifier and cluster.Node; two such nodes and two sidecars gossip, data on disk, ack local",
	}, &contender{
		key: "inprocess_first", name: "Rescind in process, every token new to it", apis: first,
		bytes: nodeBytes, inBytes: "the same", setup: "the same without the cache of verified tokens",
	}, &contender{
		key: "sidecar", name: "Rescind as sidecar", apis: [2]api{sidecar(remotes[0]), sidecar(remotes[1])},
		bytes: sidecarBytes, inBytes: "the same", services: sidecars,
		setup: "rescind serve with its defaults beside each API, GET /v1/check over kept-alive HTTP on loopback",
	}, &contender{
		key: "introspection", name: "introspection by HTTP",
		apis:  [2]api{introspecting(remotes[1]), introspecting(remotes[1])},
		bytes: sidecarBytes, inBytes: "the server's", services: sidecars[1:],
		setup: "RFC 7662 at one rescind serve, which has the answer in its memory; the API checks no signature",
	})
	return err
}
