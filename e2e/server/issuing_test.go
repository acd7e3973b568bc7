package server

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"rescind/internal/testing/fixtures"
)

// TestServeIssues runs two nodes with one key file. One logs a user in. The other accepts the token, refreshes it, and
// notices a theft, which ends the session on both.
func TestServeIssues(t *testing.T) {
	t.Parallel()
	w := newWorkspace(t, "--algorithm", "EdDSA")
	addrs := freeAddrs(t, 2)
	gossip := freeAddrs(t, 2)
	withoutKeys := []string{
		"--admin.token-file", "admin.token", "--cluster.key-file", "cluster.key", "--issuer.url", "https://auth.example",
	}
	settings := slices.Concat(withoutKeys, []string{
		"--issuer.keys-file", "issuer.jwks", "--issuer.algorithm", "EdDSA", "--issuer.refresh-grace", "1ms",
		"--issuer.retry-until-used=false", "--tokens.issuers", "issuers.yaml",
	})
	w.expect(w.checkConfig(append(settings, onDisk, alone)...), 0, "")
	if w.checkConfig(append(withoutKeys, onDisk, alone)...).Code == 0 {
		t.Error("an issuer without keys is good")
	}
	if w.checkConfig(append(settings, onDisk, alone, "--issuer.algorithm", "RS256")...).Code == 0 {
		t.Error("keys for another algorithm are good")
	}
	for i, addr := range addrs {
		own := []string{
			"serve", "--node.name", addr, "--http.addr", addr, "--data.dir", addr,
			"--gossip.bind", gossip[i], "--gossip.join", gossip[0],
			"--checks.on-stale", "serve", // Two nodes cannot be named members.
		}
		w.start(slices.Concat(own, settings)...)
	}

	first := awaitLogin(t, addrs[0], w.adminToken())
	awaitCheck(t, http.StatusOK, first.Access, addrs...)
	refresh := refreshRequest(addrs[1], first.Refresh)
	second := refresh.obtain(t)
	if second.status != http.StatusOK || check(t, addrs[1], second.Access) != http.StatusOK {
		t.Fatalf("a refresh is answered by %d", second.status)
	}
	fixtures.Eventually(t, "the used token is refused", func() bool {
		return refresh.obtain(t).status == http.StatusBadRequest
	})
	awaitCheck(t, http.StatusUnauthorized, second.Access, addrs...)

	// A reload takes nothing away: the keys are those of the file, and the nodes accept what they sign.
	w.keys("rotate", "--ahead", "0s")
	awaitCheck(t, http.StatusOK, w.keys("token", "--user", "ada"), addrs...)
	w.write("admin.token", "another-token-of-an-administrator")
	if check(t, addrs[0], awaitLogin(t, addrs[0], w.adminToken()).Access) != http.StatusOK {
		t.Error("after a reload a node refuses what it issues")
	}
	fixtures.Eventually(t, "both keys are published", func() bool {
		return strings.Count(send(t, addrs[0], "GET /.well-known/jwks.json", "").Body, `"kid"`) == 2
	})
}
