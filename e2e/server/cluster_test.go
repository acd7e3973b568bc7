package server

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"rescind/cmd/node/e2e/internal/judge"
	"rescind/cmd/node/e2e/internal/launch"
	"rescind/cmd/node/e2e/internal/site"
)

// cluster is a site of "rescind serve" whose nodes trust the demo issuer of a workspace. Unlike the site's own tokens,
// that issuer's tokens have the time of their login to the millisecond.
type cluster struct {
	*site.Site
	workspace
	nodes []*site.Node
}

// newCluster adds count nodes, and does not start them.
func newCluster(t *testing.T, count int, config site.Config) *cluster {
	t.Helper()
	w := newWorkspace(t)
	w.write("admin.token", site.AdminToken)

	config.Program = site.Server
	config.Env = append(config.Env, "RESCIND_TOKENS_ISSUERS="+w.file("issuers.yaml"), "RESCIND_SHUTDOWN_DELAY=0s")
	s := site.New(t, config)
	return &cluster{Site: s, workspace: w, nodes: s.AddNodes(count)}
}

// jetStream returns the settings of a NATS server that syncs every write.
func jetStream(t *testing.T) string {
	return fmt.Sprintf("jetstream { store_dir: %q, sync_interval: always, max_file_store: 1GB }", t.TempDir())
}

var sharedLog = strings.Fields("--store.kind jetstream --store.dangerously-assume-sync true --store.max-bytes 64MiB")

// issuing returns the settings of a node that issues tokens.
func (c *cluster) issuing() []string {
	return []string{"--issuer.url", "https://auth.example", "--issuer.keys-file", c.file("issuer.jwks")}
}

// newSession returns a good token, which the site's spot checks include.
func (c *cluster) newSession(user string) *judge.Token { return c.Track(c.mint(user)) }

// administer runs a command against a node.
func (c *cluster) administer(n *site.Node, args ...string) launch.Result {
	c.T.Helper()
	return c.try("", at(n.Addr(), args...)...)
}

// awaitReply repeats a request until the reply has that status and contains text. The judge does not hear the replies.
func (c *cluster) awaitReply(n *site.Node, route, bearer string, status int, text string) {
	c.T.Helper()
	c.Await(fmt.Sprintf("%v answers %s with %d and %q", n, route, status, text), func() bool {
		got := n.Send(route, bearer)
		return got.Status == status && strings.Contains(got.Body, text)
	})
}

// awaitReady waits until all nodes are ready, also those that have been ready before.
func (c *cluster) awaitReady() {
	c.T.Helper()
	for _, n := range c.nodes {
		c.awaitReply(n, "GET /readyz", "", http.StatusOK, "")
	}
	c.AwaitServing(c.nodes...)
}

// logOut demands that a node accepts a logout, and waits until all nodes refuse the token.
func (c *cluster) logOut(n *site.Node, token *judge.Token, query string) {
	c.T.Helper()
	if got := n.TryLogOut(token, query); got.Status != http.StatusOK && got.Status != http.StatusAccepted {
		n.Failf("a logout gets %d %s", got.Status, got.Body)
	}
	c.AwaitEnded(token, c.nodes...)
}

// dataDir returns the default data directory of a node.
func dataDir(n *site.Node) string { return filepath.Join(n.Dir, "rescind-data") }

// loseDisks kills all nodes, and deletes their data directories.
func (c *cluster) loseDisks() {
	c.Kill(c.nodes...)
	for _, n := range c.nodes {
		c.Must(os.RemoveAll(dataDir(n)))
	}
}
