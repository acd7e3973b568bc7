package server

import (
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"testing"

	"rescind/cmd/node/e2e/internal/launch"
	"rescind/cmd/node/e2e/internal/site"
	"rescind/internal/testing/fixtures"
)

// A node without a data directory or the cluster key follows a member through a relay. All three nodes refuse a token
// that is revoked at any of them.
func TestServeFollows(t *testing.T) {
	t.Parallel()
	w := newWorkspace(t)
	w.write("follower.key", w.keys("follower"))
	w.write("relay.key", w.keys("follower", "--relay"))
	admin := w.keys("admin")
	deployed := fixtures.ReadText(t, "../../deploy/follower-issuers.yaml")
	w.write("follower-issuers.yaml", strings.ReplaceAll(deployed, "/keys", w.dir))

	addrs := freeAddrs(t, 3)
	member, relay, pod := addrs[0], addrs[1], addrs[2]
	memberFeed := launch.FreeAddr(t)
	relayFeed := launch.FreeAddr(t)
	for _, own := range [][]string{
		{
			"--node.name", "member", "--http.addr", member, "--cluster.key-file", "cluster.key", "--data.dir", "data",
			"--follow.listen", memberFeed, "--tokens.issuers", "issuers.yaml", alone, firstDeployment(),
			"--issuer.url", "http://127.0.0.1:8081", "--issuer.keys-file", "issuer.jwks",
		},
		{
			"--node.name", "relay", "--http.addr", relay, "--cluster.follow", memberFeed, "--follow.key-file", "relay.key",
			"--follow.listen", relayFeed, "--follow.max", "7", "--tokens.issuers", "follower-issuers.yaml",
		},
		{
			"--node.name", "pod", "--http.addr", pod, "--cluster.follow", relayFeed, "--follow.key-file", "follower.key",
			"--tokens.issuers", "follower-issuers.yaml",
		},
	} {
		settings := append(own, "--admin.token-file", "admin.token")
		w.expect(w.checkConfig(settings...), 0, "")
		w.start(slices.Concat([]string{"serve"}, settings)...)
	}

	for _, addr := range addrs {
		raw := w.keys("token", "--user", "ada")
		awaitCheck(t, http.StatusOK, raw, addrs...)
		if got := send(t, addr, "DELETE /v1/session"+site.Patiently, raw); got.Status/100 != 2 {
			t.Fatalf("a logout at %s gets %d %s", addr, got.Status, got.Body)
		}
		if got := check(t, addr, raw); got != http.StatusUnauthorized {
			t.Errorf("after its logout, %s answers %d", addr, got)
		}
		awaitCheck(t, http.StatusUnauthorized, raw, addrs...)
	}

	// This is a session of the cluster's own issuer, as in docker-compose.cluster.yml.
	ada := logIn(t, member, admin)
	if check(t, pod, ada.Access) != http.StatusOK {
		t.Error("a follower does not accept a session of a member")
	}
	if got := send(t, pod, "DELETE /v1/sessions"+site.Patiently, ada.Access); got.Status/100 != 2 {
		t.Errorf("a logout from everywhere at a follower gets %d %s", got.Status, got.Body)
	}
	awaitCheck(t, http.StatusUnauthorized, ada.Access, member)

	var view struct {
		Ready     bool     `json:"ready"`
		Staleness *float64 `json:"staleness_ms"`
		Follows   struct {
			Parent string `json:"parent"`
			Relays int    `json:"relays"`
		} `json:"follows"`
	}
	body := send(t, pod, "GET /v1/cluster", admin).Body
	launch.Must(t, json.Unmarshal([]byte(body), &view))
	if !view.Ready || view.Staleness == nil || view.Follows.Parent != "relay" || view.Follows.Relays != 1 {
		t.Errorf("the follower's status is %s", body)
	}
	for _, route := range []string{"GET /metrics", "GET /"} {
		if status := statusOf(t, pod, route, admin); status != http.StatusOK {
			t.Errorf("%s at a follower gets %d", route, status)
		}
	}

	w.expect(w.try("", at(pod, "status")...), 0, "relay, at depth 2")
	w.expect(w.try("", at(relay, "status")...), 0, "1 of 7")
	w.expect(w.try("", at(pod, "members")...), 0, "A follower")
	fixtures.Eventually(t, "the member shows the tree", func() bool {
		status := w.run(at(member, "status")...)
		return strings.Contains(status, "2 including those below relays") && strings.Contains(status, "└─ 1 below it") &&
			strings.Contains(status, "\nstalest")
	})
}
