package server

import (
	"flag"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"rescind/cmd/node/e2e/internal/launch"
	"rescind/cmd/node/e2e/internal/site"
)

var drillFirst = flag.String("drills.first", "", "the binary of release 0.1, for TestDrillRollingAttempt")

var strictOneTime = []string{"--one-time.strict", "true", "--one-time.dangerously-assume-sync", "true"}

// raceOneTimeTokens uses each of some new tokens at all nodes at once, in strict mode. Exactly one use may succeed.
func (d *drill) raceOneTimeTokens() {
	for range 10 {
		body := fmt.Sprintf(`{"mode":"strict","token":%q}`, d.mint("one-time"))
		statuses := make([]int, len(d.nodes))
		var uses sync.WaitGroup
		for i, n := range d.nodes {
			use := postJSON(n.Addr(), "/v1/tokens/consume", site.AdminToken, body)
			uses.Go(func() { statuses[i] = use.send(d.T).Status })
		}
		uses.Wait()
		slices.Sort(statuses)
		if statuses[0] != http.StatusOK || statuses[1] == http.StatusOK {
			d.T.Errorf("the uses of a one-time token get %v, want one 200", statuses)
		}
	}
}

// TestDrillRollingAttempt starts two empty nodes beside a node of release 0.1, whose protocol they do not speak.
// They must never accept the token that it has revoked, and must become ready once it is upgraded.
func TestDrillRollingAttempt(t *testing.T) {
	needDrills(t)
	if *drillFirst == "" {
		t.Skip("needs release 0.1; run .ci/nightly upgrade")
	}
	named := append([]string{"--cluster.bootstrap", "true"}, namedMembers...)
	for kind, settings := range map[string][]string{"named": named, "open": nil} {
		for _, transport := range []string{"gossip", "nats"} {
			t.Run(kind+" over "+transport, func(t *testing.T) { rollingAttempt(t, transport, settings) })
		}
	}
}

func rollingAttempt(t *testing.T, transport string, upgradedSettings []string) {
	c := newDrillCluster(t, 3)
	if transport == "nats" {
		c.Env = append(c.Env, c.AddNATS().Variable())
	}
	for _, n := range c.nodes {
		addSettings(n, "--cluster.key-file", c.file("cluster.key"))
		if transport == "gossip" {
			addSettings(n, gossipAmong(n, c.nodes)...)
		}
	}
	upgrade := func(n *site.Node) {
		c.Program.Path = launch.Rescind(t)
		addSettings(n, upgradedSettings...)
		n.Start()
	}

	first := c.nodes[0]
	c.Program.Path = *drillFirst
	c.Run(first)
	revoked := c.newSession("ada")
	first.TryLogOut(revoked, "")
	c.AwaitEnded(revoked, first) // From now on, each wait asks all running nodes about the token.

	upgrade(c.nodes[1])
	upgrade(c.nodes[2])
	c.Observe(12 * time.Second) // This is longer than cluster.join-timeout.
	got := c.nodes[1].Send("GET /readyz", "")
	if got.Status != http.StatusServiceUnavailable || !strings.Contains(got.Body, "to be upgraded") {
		t.Errorf("a new node does not say why it waits: %d %s", got.Status, got.Body)
	}
	first.Stop()
	c.Observe(5 * time.Second)

	upgrade(first)
	c.awaitReady()
	c.AwaitStatus(revoked, http.StatusUnauthorized, c.nodes...)
	c.AwaitStatus(c.newSession("ada"), http.StatusOK, c.nodes...)
}
