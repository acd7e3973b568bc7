package load

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"rescind/bench/internal/fixture"
	"rescind/bench/internal/pace"
	"rescind/bench/internal/remote"
	"rescind/cluster"
	"rescind/token"
	"rescind/token/issuer"
	"rescind/token/signing"
)

// loadSite is a cluster under load: the HTTP interfaces of its nodes, and for each an
// issuer that logs in and refreshes there.
type loadSite struct {
	remotes []*remote.Node
	paths   []string // paths that take a token: of the HTTP interface, of the middleware
	issuers []*issuer.Issuer

	nodes []*cluster.Node // nil where they are not in this process
}

const (
	checkPath      = "/v1/check"
	middlewarePath = "/app/hello"
)

// answerWithin is when an answer counts as missing.
const answerWithin = 10 * time.Second

// localCluster describes a cluster in this process.
type localCluster struct {
	fixture.Cluster
	keys   *signing.KeySet                          // of the issuer
	admin  []byte                                   // the admin token; nil: none
	tamper func(i int, h http.Handler) http.Handler // changes what node i serves; nil: nothing
}

// site starts it, with a server for each node.
func (c localCluster) site(ctx context.Context, f *fixture.Fixture) (s *loadSite, err error) {
	s = &loadSite{paths: []string{checkPath, middlewarePath}}
	if s.nodes, err = f.Cluster(ctx, c.Cluster); err != nil {
		return nil, err
	}
	for i, n := range s.nodes {
		sessions, err := issuer.New(issuer.Config{
			Issuer: demoIssuer, Keys: c.keys, Checker: n, Revoker: n, Logger: fixture.Quiet, AccessLifetime: time.Hour,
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
		addr, err := f.Serve("127.0.0.1:0", h)
		if err != nil {
			return nil, err
		}
		s.add(f, remote.At(addr, ""), sessions)
	}
	return s, nil
}

func (s *loadSite) add(f *fixture.Fixture, n *remote.Node, sessions *issuer.Issuer) {
	n.Client.Timeout = answerWithin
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

// demoIssuer is the issuer of 'rescind keys generate'.
const demoIssuer = "https://demo.rescind.invalid"

// runningSite returns a cluster that runs already, once it is ready. Its tokens are made here, by the issuer's
// keys; what the issuer revokes goes to the nodes by HTTP.
func runningSite(ctx context.Context, f *fixture.Fixture, access remote.Access, urls string) (*loadSite, error) {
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
		if pace.Until(ctx, ready) != nil {
			return nil, fmt.Errorf("%s is not ready: %w", n.URL, err)
		}
	}
	return s, nil
}
