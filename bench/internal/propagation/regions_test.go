package propagation

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"rescind"
	"rescind/bench/internal/fixture"
	"rescind/cluster"
	"rescind/internal/testing/fixtures"
)

// TestRegions: a revocation crosses from one region to the others and takes the
// links' time, gossip stays inside each, and what was revoked on either side of a
// cut link is refused on both once it is restored, however it was cut.
func TestRegions(t *testing.T) {
	t.Parallel()
	g := geography{
		regions: 3, each: 2, delay: 10 * time.Millisecond, ping: 200 * time.Millisecond, redial: 50 * time.Millisecond,
	}
	err := withRegions(t.Context(), g, func(r *regionCluster) error {
		for _, n := range r.nodes {
			for _, c := range n.Status().Transports {
				if c.Name == "gossip" && c.Members != g.each-1 {
					t.Errorf("%s gossips with %d members; there is %d in its region",
						n.Status().Name, c.Members, g.each-1)
				}
			}
		}
		for from := range r.nodes {
			checkCrossing(t, r, from)
		}
		for _, how := range linkFailures {
			checkRecovery(t, r, how)
		}
		return nil
	})
	if err != nil {
		t.Error(err)
	}
}

// TestExampleConfig: the servers of deploy/regions are set as those that are tested here.
func TestExampleConfig(t *testing.T) {
	read := func(region string) *server.Options {
		o, err := server.ProcessConfigFile("../../../deploy/regions/nats-" + region + ".conf")
		if err != nil {
			t.Fatal(err)
		}
		if o.PingInterval != deployed.ping || o.MaxPingsOut != 2 ||
			o.LeafNode.Compression.Mode != server.CompressionOff {
			t.Errorf("region %s: pings every %v, %d in vain, compression %q",
				region, o.PingInterval, o.MaxPingsOut, o.LeafNode.Compression.Mode)
		}
		return o
	}
	if hub := read("a"); hub.LeafNode.Port != 7422 || !hub.LeafNode.NoAdvertise || len(hub.LeafNode.Remotes) != 0 {
		t.Errorf("the hub listens at port %d, advertises unless %v, and connects to %d others",
			hub.LeafNode.Port, hub.LeafNode.NoAdvertise, len(hub.LeafNode.Remotes))
	}
	leaf := read("b")
	if len(leaf.LeafNode.Remotes) != 1 || leaf.LeafNode.Port != 0 ||
		leaf.LeafNode.ReconnectInterval != deployed.redial {
		t.Fatalf("the leaf node connects to %d others, listens at port %d and tries again after %v",
			len(leaf.LeafNode.Remotes), leaf.LeafNode.Port, leaf.LeafNode.ReconnectInterval)
	}
	r := leaf.LeafNode.Remotes[0]
	if len(r.URLs) != 1 || r.URLs[0].Host != "nats-a:7422" || r.Compression.Mode != server.CompressionOff {
		t.Errorf("the leaf node connects to %v with compression %q", r.URLs, r.Compression.Mode)
	}
}

// refusal is closed when the node refuses the token.
func refusal(t *testing.T, n *cluster.Node, token rescind.Token) <-chan struct{} {
	t.Helper()
	refused := make(chan struct{})
	t.Cleanup(n.WatchToken(token, func() { close(refused) }))
	return refused
}

func awaitClosed(t *testing.T, what string, c <-chan struct{}) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), fixtures.Patience)
	defer cancel()
	select {
	case <-c:
	case <-ctx.Done():
		t.Fatalf("timed out: %s", what)
	}
}

func checkCrossing(t *testing.T, r *regionCluster, from int) {
	t.Helper()
	token := rescind.Token{Issuer: fixture.Issuer, ID: fmt.Sprint("crossing-", from)}
	refused := make([]<-chan struct{}, len(r.nodes))
	for to, n := range r.nodes {
		refused[to] = refusal(t, n, token)
	}
	began := time.Now()
	if err := fixture.Revoke(fixtures.PatientContext(t), r.nodes[from], token.ID); err != nil {
		t.Fatal(err)
	}
	for to := range r.nodes {
		awaitClosed(t, fmt.Sprintf("node %d refuses what node %d revoked", to, from), refused[to])
		if took, link := time.Since(began), time.Duration(r.hops(from, to))*10*time.Millisecond; took < link {
			t.Errorf("from node %d to %d took %v, less than the way of %v", from, to, took, link)
		}
	}
}

// checkRecovery cuts the last region off, revokes on both sides and restores the link.
func checkRecovery(t *testing.T, r *regionCluster, how linkFailure) {
	t.Helper()
	near, far := r.nodes[0], r.nodes[len(r.nodes)-1]
	here := rescind.Token{Issuer: fixture.Issuer, ID: "here-" + how.figure}
	there := rescind.Token{Issuer: fixture.Issuer, ID: "there-" + how.figure}
	arrivesThere, arrivesHere := refusal(t, far, here), refusal(t, near, there)
	neighbour := refusal(t, r.nodes[1], here)

	last := r.links[len(r.links)-1]
	how.begin(last)
	began := time.Now()
	for n, token := range map[*cluster.Node]rescind.Token{near: here, far: there} {
		if err := fixture.Revoke(fixtures.PatientContext(t), n, token.ID); err != nil {
			t.Fatal(err)
		}
	}
	awaitClosed(t, "a neighbour refuses, too", neighbour)
	// The claims grow with the silence: half a second after the cut a node can't
	// claim less than the half of that, since nothing has been echoed.
	const while = 600 * time.Millisecond
	poll := time.NewTicker(5 * time.Millisecond)
	defer poll.Stop()
	for time.Since(began) < while {
		<-poll.C
	}
	for _, n := range []*cluster.Node{near, far} {
		if since, s := time.Since(began), n.Staleness(); s.Known && s.Bound < since/2 {
			t.Errorf("%s: cut off for %v, a node claims to be %v behind", how.name, since, s.Bound)
		}
	}
	select {
	case <-arrivesThere:
		t.Errorf("%s: a revocation crossed a link that is cut", how.name)
	case <-arrivesHere:
		t.Errorf("%s: a revocation came back over a link that is cut", how.name)
	default:
	}
	last.Restore()
	awaitClosed(t, how.name+": it arrives after all", arrivesThere)
	awaitClosed(t, how.name+": and the other way", arrivesHere)
	if near.Check(there) != rescind.Revoked || far.Check(here) != rescind.Revoked {
		t.Errorf("%s: the two sides are not equal", how.name)
	}
}
