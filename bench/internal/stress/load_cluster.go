package stress

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"rescind/bench/internal/fixture"
	"rescind/bench/internal/measure"
	"rescind/cluster"
	"rescind/internal/testing/netfault"
	"rescind/token"
	"rescind/token/issuer"
	"rescind/token/signing"
)

// loadSite is a cluster under load. It has an HTTP client and a token issuer for each node. If the site is an
// application's API, it has only paths and api.
type loadSite struct {
	remotes []*fixture.RemoteNode
	paths   []string // paths that take a token: of the HTTP interface, of the middleware
	issuers []*issuer.Issuer

	api   *remoteAPI      // nil unless the site is an application's API
	nodes []*cluster.Node // nil unless the nodes run in this process
	link  *netfault.Link  // nil unless the cluster is lossy
}

// size returns the number of nodes, or of the API's URLs.
func (s *loadSite) size() int {
	if s.api != nil {
		return len(s.api.Replicas)
	}
	return len(s.remotes)
}

const (
	checkPath      = "/v1/check"
	middlewarePath = "/app/hello"
)

// requestTimeout is the time after which a response counts as missing.
const requestTimeout = 10 * time.Second

// localCluster describes a cluster in this process.
type localCluster struct {
	fixture.ClusterConfig
	keys   *signing.KeySet                          // of the issuer
	admin  []byte                                   // the admin token; nil: none
	tamper func(i int, h http.Handler) http.Handler // changes what node i serves; nil: nothing
}

// site starts the cluster and an HTTP server for each node.
func (c localCluster) site(ctx context.Context, f *fixture.Fixture) (*loadSite, error) {
	started, err := f.StartCluster(ctx, c.ClusterConfig)
	if err != nil {
		return nil, err
	}
	s := &loadSite{paths: []string{checkPath, middlewarePath}, nodes: started.Nodes, link: started.Link}
	for i, n := range s.nodes {
		sessions, err := issuer.New(issuer.Config{
			Issuer: fixture.DemoIssuer, Keys: c.keys, Checker: n, Revoker: n, Logger: fixture.Quiet,
			AccessLifetime: time.Hour,
		})
		if err != nil {
			return nil, err
		}
		api, v, err := f.API(n, sessions.Trust(), c.admin)
		if err != nil {
			return nil, err
		}
		h := withHello(api.Handler(), v)
		if c.tamper != nil {
			h = c.tamper(i, h)
		}
		addr, err := f.Serve(h)
		if err != nil {
			return nil, err
		}
		s.add(f, fixture.NewRemoteNode(addr, ""), sessions)
	}
	return s, nil
}

func (s *loadSite) add(f *fixture.Fixture, n *fixture.RemoteNode, sessions *issuer.Issuer) {
	n.Client.Timeout = requestTimeout
	f.Defer(n.Client.CloseIdleConnections)
	s.remotes, s.issuers = append(s.remotes, n), append(s.issuers, sessions)
}

// withHello returns what a service with a node serves: Rescind's own interface, and a
// handler behind the middleware.
func withHello(api http.Handler, v *token.Verifier) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("/", api)
	mux.Handle(middlewarePath, token.Middleware(v)(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		verified, _ := token.FromContext(r.Context()) // the middleware has put it there
		fmt.Fprintf(w, "hello %s\n", verified.Token.Subject)
	})))
	return mux
}

// runningSite connects to a cluster that the user has started, and waits until it is ready. Tokens are signed locally
// with the issuer's keys, and revocations go to the nodes over HTTP.
func runningSite(ctx context.Context, f *fixture.Fixture, access fixture.RemoteAccess, urls string) (*loadSite, error) {
	nodes, err := access.Nodes(urls)
	if err != nil {
		return nil, err
	}
	s := &loadSite{paths: []string{checkPath}}
	for _, n := range nodes {
		sessions, err := access.NewIssuer(n, time.Hour)
		if err != nil {
			return nil, err
		}
		s.add(f, n, sessions)
		ready := func() bool {
			err = n.Administer(ctx, http.MethodGet, "/readyz", "", nil)
			return err == nil
		}
		if measure.WaitUntil(ctx, ready) != nil {
			return nil, fmt.Errorf("%s is not ready: %w", n.URL, err)
		}
	}
	return s, nil
}
