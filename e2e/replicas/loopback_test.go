package replicas

import (
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"rescind/cmd/node/e2e/internal/judge"
	"rescind/cmd/node/e2e/internal/site"
)

// These are the reasons for a refusal, as its body states them.
const (
	revoked  = `"reason":"revoked"`
	predated = `"urn:rescind:problem:predated"`
)

// deployment is a site on loopback, whose replicas must always know and must write no file.
type deployment struct {
	*site.Site
	dir string // This is the working directory, HOME and TMPDIR of every replica.
}

func deploy(t *testing.T, choice transports) deployment {
	if testing.Short() {
		t.Skip("the test builds a program and waits for its processes")
	}
	d := deployment{dir: untouchedDir(t)}
	d.Site = site.New(t, site.Config{
		Program: site.Hello,
		Gossip:  choice.gossip,
		NATS:    choice.nats,
		Env:     []string{"HOME=" + d.dir, "TMPDIR=" + d.dir},
	})
	d.Steady = true
	if choice.nats {
		d.DNS.ListNATS(d.NATS[0])
		d.Env = append(d.Env, "RESCIND_NATS_URL=nats://"+site.NATSName+":"+d.NATS[0].Port)
	}
	return d
}

// untouchedDir returns an empty directory, and fails the test if anything is created there. The time of modification
// also reveals a file that was deleted again.
func untouchedDir(t *testing.T) string {
	dir := t.TempDir()
	past := time.Unix(1e9, 0)
	if err := os.Chtimes(dir, past, past); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if info, err := os.Stat(dir); err != nil || !info.ModTime().Equal(past) {
			left, err := os.ReadDir(dir)
			t.Errorf("a replica wrote to disk, and left %v (error: %v)", left, err)
		}
	})
	return dir
}

func (d deployment) add(env ...string) *site.Node {
	n := d.AddNode(env...)
	n.Dir = d.dir
	return n
}

// scaleUp starts count replicas at once, and returns them when they serve.
func (d deployment) scaleUp(count int) []*site.Node {
	d.T.Helper()
	var added []*site.Node
	for range count {
		added = append(added, d.add())
	}
	return d.Run(added...)
}

// awaitRefusal waits until the replicas refuse a token for a reason. All replicas must give that reason afterwards.
func (d deployment) awaitRefusal(token *judge.Token, reason string, nodes ...*site.Node) {
	d.T.Helper()
	token.DemandReason("")
	for _, n := range nodes {
		d.Await(n.Name+" refuses a token with "+reason, func() bool {
			got := n.Check(token)
			return got.Status == http.StatusUnauthorized && strings.Contains(got.Body, reason)
		})
	}
	token.Confirm()
	token.DemandReason(reason)
}

// timed logs how long step takes.
func (d deployment) timed(what string, step func()) {
	d.T.Helper()
	began := time.Now()
	step()
	d.T.Logf("%s: %v", what, time.Since(began).Round(time.Millisecond))
}
