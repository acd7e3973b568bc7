package cluster

import (
	"bytes"
	"testing"
	"time"

	"rescind"
	"rescind/internal/testing/fixtures"
)

// history is what a list in memory knows, and what must survive every change of the store.
type history struct {
	start     rescind.Millis
	loggedOut []string
}

// makeHistory logs a token out and suspends a user at n.
func makeHistory(t *testing.T, n *Node) *history {
	t.Helper()
	h := &history{start: rescind.MillisOf(n.ListStart())}
	h.logOut(t, n, "logged out")
	if _, err := n.Suspend(t.Context(), rescind.Suspension{Issuer: iss, Subject: "banned"}, rescind.AckLocal); err != nil {
		t.Fatal(err)
	}
	return h
}

func (h *history) logOut(t *testing.T, n *Node, id string) {
	t.Helper()
	(&rig{t: t, nodes: []*Node{n}}).revoke(0, id, rescind.AckAll)
	h.loggedOut = append(h.loggedOut, id)
}

// check waits until n is ready, and then allows it no delay.
func (h *history) check(t *testing.T, n *Node) {
	t.Helper()
	fixtures.Eventually(t, n.cfg.Name+" is ready", n.life.isReady)
	for _, id := range h.loggedOut {
		wantVerdict(t, n, tokenOf(id), rescind.Revoked)
	}
	later := h.start.Add(time.Hour)
	wantVerdict(t, n, rescind.Token{Issuer: iss, ID: "suspended", Subject: "banned", IssuedAt: later}, rescind.Revoked)
	wantVerdict(t, n, rescind.Token{Issuer: "any issuer", ID: "older", IssuedAt: h.start - 1}, rescind.Predated)
	wantVerdict(t, n, rescind.Token{Issuer: iss, ID: "good", IssuedAt: h.start}, rescind.Valid)
}

func startNode(t *testing.T, cfg Config) *Node {
	t.Helper()
	setDefault(&cfg.Logger, quiet)
	n, err := Start(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { n.Close() })
	return n
}

func TestBackupCarriesTheStartTime(t *testing.T) {
	t.Parallel()
	old := openReplica(t, Config{Issuers: []string{iss}})
	h := makeHistory(t, old)
	var backup bytes.Buffer
	if _, err := old.Backup(t.Context(), &backup); err != nil {
		t.Fatal(err)
	}
	disk := Config{Name: "disk", DataDir: t.TempDir()}
	for _, cfg := range []Config{disk, {Name: "memory", Memory: &Memory{EmptyUntil: time.Now().Add(time.Hour)}}} {
		n := startNode(t, cfg)
		fixtures.Eventually(t, "ready", n.life.isReady)
		if _, err := n.Restore(t.Context(), bytes.NewReader(backup.Bytes())); err != nil {
			t.Fatal(err)
		}
		h.check(t, n)
		// Readers of the feed and earlier releases need an ordinary revocation.
		wantVerdict(t, n, rescind.Token{Issuer: iss, ID: "older", IssuedAt: h.start - 1}, rescind.Revoked)
		n.Close()
	}
	h.check(t, startNode(t, disk))
}
