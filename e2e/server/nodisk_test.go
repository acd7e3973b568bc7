package server

import (
	"net/http"
	"os"
	"strings"
	"sync"
	"testing"

	"rescind/cmd/node/e2e/internal/judge"
	"rescind/cmd/node/e2e/internal/launch"
	"rescind/cmd/node/e2e/internal/site"
)

// TestNodesWithoutDisks runs three processes that keep their revocations in one JetStream stream. All are killed amid
// logouts, together with the server. New nodes with other names and directories know every logout that was answered.
func TestNodesWithoutDisks(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, site.Config{Gossip: true})
	nats := c.AddNATS(jetStream(t))
	c.Env = append(c.Env, nats.Variable())
	for _, n := range c.nodes {
		n.Args = sharedLog
	}
	c.Run(c.nodes...)
	valid := c.newSession("ada")
	c.AwaitStatus(valid, http.StatusOK, c.nodes...)
	answered := c.killAmidLogouts()

	// Without the server, the new nodes know nothing, and say so.
	for i, old := range c.nodes {
		n := c.AddNodeOn(old.Machine)
		n.Args = sharedLog
		n.Start()
		c.nodes[i] = n
	}
	for _, n := range c.nodes {
		c.awaitReply(n, "GET /readyz", "", http.StatusServiceUnavailable, "stream of revocations")
		n.Expect("a check before the stream is read", n.Check(valid), http.StatusServiceUnavailable)
	}
	nats.Start()
	c.awaitReady()
	for _, token := range answered {
		c.AwaitEnded(token, c.nodes...)
	}
	c.AwaitStatus(valid, http.StatusOK, c.nodes...)

	// The server dies under them: logouts fail, and checks go on.
	nats.Kill()
	var token *judge.Token
	logOut := func() site.Reply { // Each attempt has its own token, because a failed logout is in effect too.
		token = c.newSession("ada")
		return c.nodes[0].TryLogOut(token, "")
	}
	c.Await("logouts are refused", func() bool {
		got := logOut()
		return got.Status == http.StatusServiceUnavailable && strings.Contains(got.Body, "unavailable")
	})
	c.AwaitEnded(token, c.nodes...)
	c.AwaitStatus(valid, http.StatusOK, c.nodes...)
	c.AwaitStatus(answered[0], http.StatusUnauthorized, c.nodes...)

	nats.Start()
	c.Await("logouts succeed again", func() bool { return logOut().Status == http.StatusOK })
	c.AwaitEnded(token, c.nodes...)
	for _, n := range c.Nodes() {
		if _, err := os.Stat(dataDir(n)); err == nil {
			t.Errorf("%v has made a data directory", n)
		}
	}
}

// killAmidLogouts kills the nodes and NATS when half of many logouts have ended. It returns those that got 200.
func (c *cluster) killAmidLogouts() (answered []*judge.Token) {
	const count = 24
	var tokens []*judge.Token
	for range count {
		tokens = append(tokens, c.newSession("ada"))
	}

	statuses := make([]int, count)
	ended := make(chan struct{}, count)
	var callers sync.WaitGroup
	for i, token := range tokens {
		callers.Go(func() {
			statuses[i] = c.nodes[i%len(c.nodes)].TryLogOut(token, "?ack=local").Status
			ended <- struct{}{}
		})
	}
	for range count / 2 {
		<-ended
	}
	processes := []*launch.Process{c.NATS[0].Process}
	for _, n := range c.nodes {
		processes = append(processes, n.Process())
	}
	launch.Kill(processes...)
	c.Withdraw(c.nodes...)
	callers.Wait()

	for i, token := range tokens {
		if statuses[i] == http.StatusOK {
			answered = append(answered, token)
		}
	}
	if len(answered) == 0 {
		c.T.Fatal("no logout was answered before the kill")
	}
	c.Note("%d of %d logouts were answered before all were killed", len(answered), count)
	return answered
}
