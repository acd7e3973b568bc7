package compare

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"

	"rescind"
	"rescind/bench/internal/apitoken"
	"rescind/bench/internal/fixture"
	"rescind/bench/internal/pace"
	"rescind/bench/internal/remote"
	"rescind/cluster"
	"rescind/internal/testing/proc"
	"rescind/token"
)

// inProcess is an API that carries a node.
func inProcess(node *cluster.Node, v *token.Verifier) api {
	return api{
		check: func(_ context.Context, t *apitoken.Token) (bool, error) {
			_, err := v.Verify(t.Raw)
			if errors.Is(err, token.ErrRevoked) {
				return true, nil
			}
			return false, err
		},
		revoked: func(_ context.Context, t *apitoken.Token) (bool, error) {
			verdict := node.Check(t.Said)
			if verdict != rescind.Valid && verdict != rescind.Revoked {
				return false, fmt.Errorf("the node answers %v", verdict)
			}
			return verdict == rescind.Revoked, nil
		},
		revoke: func(ctx context.Context, id string) error { return apitoken.Revoke(ctx, node, id) },
	}
}

// sidecar is an API beside which a node runs as a process of its own.
func sidecar(node *remote.Node) api {
	return api{
		check:  func(ctx context.Context, t *apitoken.Token) (bool, error) { return node.Check(ctx, t.Raw) },
		revoke: func(ctx context.Context, id string) error { return apitoken.Revoke(ctx, node, id) },
	}
}

// introspecting is an API that asks an authorization server about each token (RFC
// 7662). The server is one of our nodes, which has the answer in its memory.
func introspecting(node *remote.Node) api {
	a := sidecar(node)
	a.check = func(ctx context.Context, t *apitoken.Token) (bool, error) {
		var answer struct{ Active bool }
		err := node.Administer(ctx, http.MethodPost, "/oauth2/introspect", url.Values{"token": {t.Raw}}.Encode(),
			&answer)
		return err == nil && !answer.Active, err
	}
	return a
}

// oursCluster is two API processes' worth of Rescind: two nodes in this process
// and two sidecars, all in one cluster by gossip alone.
type oursCluster struct {
	sidecars [2]*fixture.Service
	beside   [2]*remote.Node
	within   []*cluster.Node
}

func (c *comparison) startCluster(ctx context.Context) (o oursCluster, err error) {
	files, err := c.f.NodeFiles(ctx, c.program, c.pool)
	if err != nil {
		return o, err
	}
	o.within, err = c.f.Cluster(ctx, fixture.Cluster{
		Nodes: 2, Transports: "gossip", Change: func(_ int, cfg *cluster.Config) { cfg.Key = files.Key },
	})
	if err != nil {
		return o, err
	}
	if err := apitoken.Fill(ctx, o.within[0], c.revoked); err != nil {
		return o, err
	}
	seeds := o.within[0].GossipAddr() + "," + o.within[1].GossipAddr()
	for i := range o.sidecars {
		bind, err := proc.FreeAddr()
		if err != nil {
			return o, err
		}
		flags := []string{"--gossip.bind", bind, "--gossip.join", seeds}
		o.sidecars[i], err = c.f.Service(ctx, fixture.NodeService(files, fmt.Sprint("sidecar", i), flags...))
		if err != nil {
			return o, err
		}
		o.beside[i], seeds = remote.At(o.sidecars[i].Addr, files.Admin), seeds+","+bind
	}
	return o, pace.Until(ctx, func() bool { return o.within[1].Status().Total >= c.revoked })
}

func (c *comparison) startOurs(ctx context.Context) error {
	o, err := c.startCluster(ctx)
	if err != nil {
		return err
	}
	var cached, first [2]api
	for i, node := range o.within {
		with, err1 := c.f.Verifier(node, c.pool.Trust, 0)
		without, err2 := c.f.Verifier(node, c.pool.Trust, -1)
		if err := cmp.Or(err1, err2); err != nil {
			return err
		}
		cached[i], first[i] = inProcess(node, with), inProcess(node, without)
		first[i].revoked = nil
	}
	here := float64(o.within[1].Status().Filter.Bytes)
	there, err := o.beside[1].Metric(ctx, "rescind_revocations_bytes")
	c.subjects = append(c.subjects, &contender{
		key: "inprocess", name: "Rescind in process", apis: cached, peer: o.sidecars[1],
		bytes: here, inBytes: "Bloom filter and exact set",
		setup: "token.Verifier and cluster.Node; two such nodes and two sidecars gossip, data on disk, ack local",
	}, &contender{
		key: "inprocess_first", name: "Rescind in process, every token new to it", apis: first,
		bytes: here, inBytes: "the same", setup: "the same without the cache of verified tokens",
	}, &contender{
		key: "sidecar", name: "Rescind as sidecar", apis: [2]api{sidecar(o.beside[0]), sidecar(o.beside[1])},
		bytes: there, inBytes: "the same", services: o.sidecars[:],
		setup: "rescind serve with its defaults beside each API, GET /v1/check over kept-alive HTTP on loopback",
	}, &contender{
		key: "introspection", name: "introspection by HTTP",
		apis:  [2]api{introspecting(o.beside[1]), introspecting(o.beside[1])},
		bytes: there, inBytes: "the server's", services: o.sidecars[1:],
		setup: "RFC 7662 at one rescind serve, which has the answer in its memory; the API checks no signature",
	})
	return err
}
