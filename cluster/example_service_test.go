package cluster_test

import (
	"context"
	"fmt"
	"log"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"rescind"
	"rescind/cluster"
	"rescind/cluster/drivers"
	"rescind/cluster/membermetrics"
	"rescind/follow/follower"
	"rescind/token"
	"rescind/token/issuer"
	"rescind/token/signing"
	"rescind/token/tokenmetrics"
)

// An event stream would keep http.Server.Shutdown waiting. Requests get a moment to finish, and
// then the node's end ends the streams.
func ExampleNode_Shutdown() {
	ctx := context.Background()
	node, sessions, verifier, done := open(cluster.Config{})
	defer done()
	events := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		http.NewResponseController(w).Flush()
		<-r.Context().Done()
		fmt.Println("the stream ends as", token.Status(context.Cause(r.Context())))
	})
	server := httptest.NewServer(token.Middleware(verifier, token.EndWithToken(node))(events))
	defer server.Close()
	request := must(http.NewRequest("GET", server.URL, nil))
	request.Header.Set("Authorization", "Bearer "+must(sessions.Login(ctx, "ada", issuer.LoginOptions{})).AccessToken)
	defer must(server.Client().Do(request)).Body.Close()

	grace := time.AfterFunc(100*time.Millisecond, func() { node.Shutdown(ctx) })
	defer grace.Stop()
	fmt.Println(server.Config.Shutdown(ctx), node.Shutdown(ctx))
	// Output:
	// the stream ends as 503
	// <nil> <nil>
}

// The metrics of node, verifier and issuer go into the program's own registry.
func Example_metrics() {
	node, sessions, verifier, done := open(cluster.Config{})
	defer done()
	registry := prometheus.NewRegistry()
	registry.MustRegister(membermetrics.Of(node))
	registry.MustRegister(tokenmetrics.OfVerifier(verifier), tokenmetrics.OfIssuer(sessions.Stats))

	token.Middleware(verifier)(nil).ServeHTTP(httptest.NewRecorder(), httptest.NewRequest("GET", "/", nil))
	for _, family := range must(registry.Gather()) {
		for _, m := range family.Metric {
			if family.GetName() == "rescind_checks_total" && m.Counter.GetValue() > 0 {
				fmt.Println("checks", m.Label[0].GetValue(), m.Counter.GetValue())
			} else if family.GetName() == "rescind_ready" {
				fmt.Println("ready", m.Gauge.GetValue())
			}
		}
	}
	// Output:
	// checks missing 1
	// ready 1
}

// A follower keeps nothing. The version of a receipt lets it wait for a logout made elsewhere.
func ExampleFollowers() {
	ctx := context.Background()
	member, sessions, verifier, done := open(cluster.Config{Followers: &cluster.Followers{Listen: "127.0.0.1:0"}})
	defer done()
	pod := must(follower.Open(ctx, follower.Config{
		Parents: []string{member.FollowAddr()}, Policy: follower.Policy{VersionWait: time.Minute},
		Logger: slog.New(slog.DiscardHandler),
	}))
	defer pod.Close()

	ada := must(verifier.Verify(must(sessions.Login(ctx, "ada", issuer.LoginOptions{})).AccessToken))
	receipt := must(sessions.Logout(ctx, ada, rescind.AckDefault))
	fmt.Println(pod.WaitFor(ctx, receipt.Version), pod.Check(ada.Token))
	// Output: <nil> revoked
}

// open does what the package's first example shows.
func open(c cluster.Config) (_ *cluster.Node, _ *issuer.Issuer, _ *token.Verifier, done func()) {
	c.DataDir, c.Logger = must(os.MkdirTemp("", "rescind")), slog.New(slog.DiscardHandler)
	c.Drivers = drivers.All
	node := must(cluster.Open(context.Background(), c))
	sessions := must(issuer.New(issuer.Config{
		Issuer: "https://shop.example", Keys: must(signing.Generate()), Checker: node, Revoker: node,
	}))
	verifier := must(token.NewVerifier(context.Background(),
		token.VerifierConfig{Issuers: []token.TrustedIssuer{sessions.Trust()}, Checker: node}))
	return node, sessions, verifier, func() {
		verifier.Close()
		node.Close()
		os.RemoveAll(c.DataDir)
	}
}

func must[T any](v T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return v
}
