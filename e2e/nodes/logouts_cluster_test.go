package nodes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"rescind"
	"rescind/cmd/node/internal/server"
	"rescind/internal/testing/fixtures"
	"rescind/internal/wiring/config"
)

// This file has the clusters of TestLogouts, and their faults.

const logoutAdminToken = "the-token-of-the-administrator"

// logoutCluster is three named members and their followers, all in this process. The logouts reach m0:
//
//	member:          m0
//	follower:        m0 - follower
//	relay:           m0 - relay - leaf, with the logouts at the relay
//	behind a relay:  m0 - relay - leaf, with the logouts at the leaf
//
// A further follower, the witness, follows m1 and m2.
type logoutCluster struct {
	t         *testing.T
	dir       string
	role      logoutRole
	condition logoutCondition

	backend  *backendIssuing
	provider *identityProvider

	members []*logoutNode
	chain   []*logoutNode // The followers below m0, from the top.
	witness *logoutNode
	entry   *logoutNode // The node that receives the logouts.
}

func startLogoutCluster(t *testing.T, role logoutRole, condition logoutCondition) *logoutCluster {
	c := &logoutCluster{t: t, dir: t.TempDir(), role: role, condition: condition}
	c.backend, c.provider = newBackendIssuing(c), newIdentityProvider(c)
	put(t, c.file("admin.token"), logoutAdminToken)
	put(t, c.file("cluster.key"), "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=")
	c.limitList(cmp.Or(condition.listLimit, largeList))
	c.addMembers()
	c.addFollowers()
	c.entry.flags = append(c.entry.flags,
		"--issuer.single-session", "subject", "--tokens.issuers", c.file("polled-issuers.yaml"))
	t.Cleanup(c.stop)
	c.start(c.members...)
	c.start(c.witness)
	for _, n := range c.chain {
		c.start(n)
	}
	return c
}

func (c *logoutCluster) file(name string) string { return filepath.Join(c.dir, name) }

func (c *logoutCluster) addMembers() {
	gossip := freePorts(c.t, 3)
	for i, addr := range gossip {
		n := c.newNode(fmt.Sprint("m", i), true)
		n.flags = append(n.flags, "--config", c.file("members.yaml"))
		n.flags = append(n.flags, "--store.empty-until", fixtures.EmptyUntilText()) // Expired tokens predate the list.
		if url := c.condition.databaseURL; url != "" {
			n.flags = append(n.flags, "--store.url", url, "--gossip.off=true")
		} else {
			n.flags = append(n.flags, "--cluster.members", "m0,m1,m2",
				"--data.dir", c.file(n.name), "--gossip.bind", addr, "--gossip.join", strings.Join(gossip, ","))
		}
		c.members = append(c.members, n)
	}
}

func (c *logoutCluster) addFollowers() {
	c.witness = c.newNode("witness", false, c.members[1:]...)
	switch c.role {
	case atMember:
		c.entry = c.members[0]
	case atFollower:
		c.entry = c.newNode("follower", false, c.members[0])
		c.chain = []*logoutNode{c.entry}
	case atRelay, behindRelay:
		relay := c.newNode("relay", true, c.members[0])
		c.chain = []*logoutNode{relay, c.newNode("leaf", false, relay)}
		if c.entry = relay; c.role == behindRelay {
			c.entry = c.chain[1]
		}
	}
}

// newNode returns a node that has not been started. feeds says whether other nodes may follow it.
func (c *logoutCluster) newNode(name string, feeds bool, parents ...*logoutNode) *logoutNode {
	addrs := freePorts(c.t, 2)
	// Concurrent requests leave spare connections in the pool, and the server closes a connection that has sent nothing
	// for five seconds. The client must drop them first, because it does not repeat a POST that meets such a close.
	transport := &http.Transport{MaxIdleConnsPerHost: len(entrances), IdleConnTimeout: time.Second}
	n := &logoutNode{
		name: name, httpAddr: addrs[0], feedAddr: addrs[1], parents: parents, logged: new(lockedBuffer),
		client: &http.Client{Transport: transport, Timeout: time.Minute},
	}
	n.flags = []string{
		"--node.name", name, "--http.addr", n.httpAddr, "--cluster.key-file", c.file("cluster.key"),
		"--admin.token-file", c.file("admin.token"), "--oauth.clients-file", c.file("clients.yaml"),
		"--issuer.url", backendIssuer, "--issuer.keys-file", c.file("issuer.jwks"), "--issuer.audience", backendAudience,
		"--tokens.issuers", c.file("issuers.yaml"), "--shutdown.delay", "0s", "--log.level", "warn",
	}
	if c.condition.databaseURL != "" {
		n.isStrict = true
		n.flags = append(n.flags, "--checks.on-stale", "strict")
	}
	if feeds {
		n.flags = append(n.flags, "--follow.listen", n.feedAddr, "--follow.writes", "allow")
	}
	return n
}

// start starts nodes, and waits until all of them are ready.
func (c *logoutCluster) start(nodes ...*logoutNode) {
	c.t.Helper()
	for _, n := range nodes {
		if err := n.start(); err != nil {
			c.t.Fatalf("start %s: %v", n.name, err)
		}
	}
	for _, n := range nodes {
		fixtures.Eventually(c.t, n.name+" is ready", func() bool {
			return n.send(http.MethodGet, "/readyz", nil, nil).status == http.StatusOK
		})
		// The node hashes the secret at its first use, and turns away requests that wait too long for that.
		fixtures.Eventually(c.t, n.name+" knows the backend", func() bool {
			return n.send(http.MethodPost, "/v1/sessions", asBackend, jsonObject{}).status == http.StatusBadRequest
		})
	}
}

func (c *logoutCluster) all() []*logoutNode {
	return slices.Concat(c.members, c.chain, []*logoutNode{c.witness})
}

func (c *logoutCluster) running() []*logoutNode {
	return slices.DeleteFunc(c.all(), func(n *logoutNode) bool { return n.Service == nil })
}

func (c *logoutCluster) stop() {
	for _, n := range slices.Backward(c.all()) {
		n.crash()
		if c.t.Failed() && testing.Verbose() {
			c.t.Logf("the log of %s:\n%s", n.name, withoutRepeats(n.logged.String()))
		}
	}
}

var logMessage = regexp.MustCompile(`msg=("[^"]*"|\S*)`)

// withoutRepeats keeps the first line of each message in a log, and counts the others. The retries of the trials log
// thousands of lines.
func withoutRepeats(log string) string {
	var first []string
	counts := map[string]int{}
	message := func(line string) string { return cmp.Or(logMessage.FindString(line), line) }
	for line := range strings.Lines(log) {
		if counts[message(line)]++; counts[message(line)] == 1 {
			first = append(first, line)
		}
	}
	var short strings.Builder
	for _, line := range first {
		fmt.Fprintf(&short, "%dx %s", counts[message(line)], line)
	}
	return short.String()
}

// crashMajority leaves m0 as the only member.
func (c *logoutCluster) crashMajority() (repair func()) {
	for _, n := range c.members[1:] {
		n.crash()
	}
	return func() { c.start(c.members[1:]...) }
}

// shutDownMembers has every member leave in good order, except one that receives the logouts.
func (c *logoutCluster) shutDownMembers() (repair func()) {
	away := slices.DeleteFunc(slices.Clone(c.members), func(n *logoutNode) bool { return n == c.entry })
	for _, n := range away {
		n.shutDown()
	}
	return func() { c.start(away...) }
}

// A small list has capacity for the records of the preparations, and is quick to fill.
const smallList, largeList = 64, 10_000

// limitList sets revocations.max of the members, which reload it.
func (c *logoutCluster) limitList(records int) {
	put(c.t, c.file("members.yaml"), fmt.Sprintf("revocations: {max: %d, issuer-share: 0}\n", records))
}

// fillList revokes until m0 refuses. The repair raises the limit.
func (c *logoutCluster) fillList() (repair func()) {
	fill := func(at *logoutNode, i int, ack rescind.Ack) error {
		filler := rescind.Key{Scope: rescind.ScopeJTI, Issuer: backendIssuer, ID: fmt.Sprint("filler", i)}
		return errorOf(at.Node().Revoke(c.t.Context(), rescind.Revocation{Key: filler}, ack))
	}
	// A reinstatement takes no capacity only if m0 has the logout that came with the suspension. m1 has made that
	// logout without waiting for other nodes, and m0 has it once m0 acknowledges a later record of m1.
	if err := untilSuccess(func() error { return fill(c.members[1], 0, rescind.AckAll) }); err != nil {
		c.t.Fatalf("fill the list at m1: %v", err)
	}
	for i := 1; ; i++ {
		err := fill(c.members[0], i, rescind.AckLocal)
		if errors.Is(err, rescind.ErrFull) {
			return func() { c.limitList(largeList) }
		}
		if err != nil || i > smallList {
			c.t.Fatalf("fill the list, record %d: %v", i, err)
		}
	}
}

// removeAcceptingNodes removes m0 with its disk, and the memory of every follower through which the logouts came.
// Those followers start again below the remaining members.
func (c *logoutCluster) removeAcceptingNodes() {
	passed := c.chain[:slices.Index(c.chain, c.entry)+1]
	for _, n := range slices.Concat(c.members[:1], passed) {
		n.crash()
	}
	if err := os.RemoveAll(c.file("m0")); err != nil {
		c.t.Fatal(err)
	}
	if len(passed) > 0 {
		passed[0].parents = c.members[1:]
	}
	for _, n := range passed {
		c.start(n)
	}
}

// logoutNode is what 'rescind serve' runs.
type logoutNode struct {
	*server.Service // nil while the node is not running

	name, httpAddr, feedAddr string
	flags                    []string
	isStrict                 bool
	parents                  []*logoutNode
	client                   *http.Client
	logged                   *lockedBuffer

	cancel context.CancelFunc
	ended  chan struct{}
}

func (n *logoutNode) url() string { return "http://" + n.httpAddr }

func (n *logoutNode) start() error {
	args := slices.Clone(n.flags)
	for _, parent := range n.parents {
		args = append(args, "--cluster.follow", parent.feedAddr)
	}
	options := server.Options{Load: config.Loader{Args: args}.Load, Version: version}
	s, err := server.Start(context.Background(), n.logged, options)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(context.Background())
	n.Service = s
	n.cancel, n.ended = cancel, make(chan struct{})
	go func() {
		defer close(n.ended)
		if err := s.Run(ctx, nil); err != nil {
			fmt.Fprintln(n.logged, "the node has ended:", err)
		}
	}()
	return nil
}

// shutDown stops the node as SIGTERM does.
func (n *logoutNode) shutDown() {
	n.client.CloseIdleConnections()
	n.cancel()
	<-n.ended
	n.Service = nil
}

// crash stops the node without giving it time to hand anything over.
func (n *logoutNode) crash() {
	if n.Service == nil {
		return
	}
	noTime, cancel := context.WithCancel(context.Background())
	cancel()
	_ = n.Node().Shutdown(noTime) // it reports that the time has run out
	n.shutDown()
}
