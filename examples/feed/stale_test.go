package feed_test

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"rescind"
	"rescind/cluster"
	"rescind/cluster/drivers"
	"rescind/follow/stream"
	"rescind/internal/server/httpapi"
	"rescind/internal/testing/fixtures"
	"rescind/token"
)

// TestReaderLeavesAStaleMember cuts one of three members off, by giving the other two a new transport key. The member
// keeps answering 200. Both a reader that is attached to it and a reader that starts there must go to a fresh member.
func TestReaderLeavesAStaleMember(t *testing.T) {
	key := []byte(strings.Repeat("k", 32))
	members := []string{"a", "b", "c"}
	var nodes []*cluster.Node
	var urls, seeds []string
	for _, name := range members {
		n, err := cluster.Start(cluster.Config{
			Drivers: drivers.All,
			DataDir: t.TempDir(), Cluster: "shop", Key: key, Name: name, Members: members,
			Gossip:     &cluster.Gossip{Bind: "127.0.0.1:0", Join: seeds},
			Followers:  &cluster.Followers{Listen: "127.0.0.1:0"},
			EmptyUntil: fixtures.EmptyUntil(),
		})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { n.Close() })
		nodes = append(nodes, n)
		seeds = append(seeds, n.GossipAddr())
		urls = append(urls, serve(t, n))
	}
	for _, n := range nodes {
		fixtures.Eventually(t, "a fresh member", func() bool { return n.FreshWithin(time.Second) })
		<-n.Ready()
	}
	followerKey := stream.DeriveKeys(key, "shop").FollowerText()
	attached := startReader(t, followerKey, urls...)
	claims := map[string]any{"iss": "i", "jti": "t"}
	if refuses, _ := attached.ask(map[string]any{}, claims); refuses {
		t.Fatal("the reader refuses a token that nobody has revoked")
	}

	for _, n := range nodes[1:] {
		if err := n.SetTransportKeys([][]byte{[]byte(strings.Repeat("n", 32))}); err != nil {
			t.Fatal(err)
		}
	}
	fixtures.Eventually(t, "a stale member", func() bool { return !nodes[0].FreshWithin(4 * time.Second) })
	revocation := rescind.Revocation{Key: rescind.Key{Scope: rescind.ScopeJTI, Issuer: "i", ID: "t"}}
	if _, err := nodes[1].Revoke(t.Context(), revocation, rescind.AckMajority); err != nil {
		t.Fatal(err)
	}
	if refuses, _ := startReader(t, followerKey, urls...).ask(map[string]any{}, claims); !refuses {
		t.Error("a new reader became ready from the stale member")
	}
	patient := startReader(t, followerKey, urls[0], busyAtFirst(t, urls[1]))
	if refuses, _ := patient.ask(map[string]any{}, claims); !refuses {
		t.Error("a new reader became ready from the stale member while the fresh one was busy")
	}
	awaitRefusal(t, attached, map[string]any{}, claims)
	if refuses, _ := startReader(t, followerKey, urls[0]).ask(map[string]any{}, claims); refuses {
		t.Error("the first member is not cut off, so the test shows nothing")
	}
}

// busyAtFirst returns the URL of a proxy for node that answers its first two requests with 503.
func busyAtFirst(t *testing.T, node string) string {
	t.Helper()
	target, err := url.Parse(node)
	if err != nil {
		t.Fatal(err)
	}
	proxy := httputil.NewSingleHostReverseProxy(target)
	var requests atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if requests.Add(1) <= 2 {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	return server.URL
}

// serve returns the URL of an HTTP API for n.
func serve(t *testing.T, n *cluster.Node) string {
	t.Helper()
	verifier, err := token.NewVerifier(t.Context(), token.VerifierConfig{Checker: n})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(verifier.Close)
	api, err := httpapi.New(httpapi.Config{Node: n, Verifier: verifier})
	if err != nil {
		t.Fatal(err)
	}
	server := httptest.NewServer(api.Handler())
	t.Cleanup(server.Close)
	return server.URL
}
