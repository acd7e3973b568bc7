package server

import (
	"net/http"
	"slices"
	"strings"
	"syscall"
	"testing"

	"rescind/cmd/node/e2e/internal/launch"
	"rescind/cmd/node/e2e/internal/site"
	"rescind/internal/testing/fixtures"
)

// pair holds the addresses of one member and one follower, which both issue tokens.
type pair struct {
	workspace
	member, follower, feed string
}

var pairSettings = []string{
	"--admin.token-file", "admin.token", "--issuer.url", "https://auth.example", "--issuer.keys-file", "issuer.jwks",
}

func newPair(t *testing.T) pair {
	addrs := freeAddrs(t, 3)
	return pair{workspace: newWorkspace(t), member: addrs[0], follower: addrs[1], feed: addrs[2]}
}

func (p pair) serveMember(data string, more ...string) *launch.Process {
	own := []string{"--cluster.key-file", "cluster.key", "--data.dir", data, "--follow.listen", p.feed, alone}
	process := p.serve(p.member, slices.Concat(pairSettings, own, more)...)
	p.awaitFreshness(p.member, http.StatusOK)
	return process
}

func (p pair) followerSettings(more ...string) []string {
	return slices.Concat(pairSettings, []string{"--cluster.follow", p.feed, "--follow.key-file", "follower.key"}, more)
}

func (p pair) serveFollower(more ...string) *launch.Process {
	process := p.serve(p.follower, p.followerSettings(more...)...)
	p.awaitFreshness(p.follower, http.StatusOK)
	return process
}

func (p pair) awaitFreshness(addr string, status int) {
	p.t.Helper()
	fixtures.Eventually(p.t, "/readyz/fresh answers "+http.StatusText(status), func() bool {
		return statusOf(p.t, addr, "GET /readyz/fresh", "") == status
	})
}

// A follower whose writes are refused reports them everywhere. Once its member is gone it fails the fresh readiness
// probe, writes a backup that restores into an empty member, and logs on SIGTERM what it could not hand over.
func TestFollowerWithPendingWrites(t *testing.T) {
	t.Parallel()
	p := newPair(t)
	member := p.serveMember("data", "--follow.writes", "refuse")
	own := []string{"--checks.max-staleness", "2s", "--revocations.max", "5"}
	const warning = "revocations.max has no effect on a follower"
	p.expect(p.checkConfig(p.followerSettings(own...)...), 0, warning)
	follower := p.serveFollower(own...)

	session := logIn(t, p.member, p.adminToken())
	if got := send(t, p.follower, "DELETE /v1/session", session.Access); got.Status != http.StatusServiceUnavailable {
		t.Fatalf("a logout that the member refuses gets %d %s", got.Status, got.Body)
	}
	const finding = "1 revocation is in effect only at this follower"
	for path, want := range map[string]string{
		"/v1/cluster": `"writes-pending"`, "/": finding, "/metrics": "\nrescind_revocations_pending 1\n",
	} {
		if body := send(t, p.follower, "GET "+path, p.adminToken()).Body; !strings.Contains(body, want) {
			t.Errorf("%s lacks %q: %.2000s", path, want, body)
		}
	}
	if status := p.try("", at(p.follower, "status")...).Output(); !strings.Contains(status, finding) {
		t.Errorf("the status is %s", status)
	}

	member.Kill()
	p.awaitFreshness(p.follower, http.StatusServiceUnavailable)
	p.run("healthcheck", "--addr", p.follower)
	if p.try("", "healthcheck", "--fresh", "--addr", p.follower).Code == 0 {
		t.Error("healthcheck --fresh passes on a stale follower")
	}
	p.run(at(p.follower, "backup", "last-copy")...)
	follower.Stop()
	for _, want := range []string{warning, "no member has stored", "pending=1"} {
		if !strings.Contains(follower.Log(), want) {
			t.Errorf("the follower's log lacks %q", want)
		}
	}

	p.serveMember("empty")
	p.expect(p.try("", at(p.member, "restore", "last-copy")...), 0, "follower's backup")
	awaitCheck(t, http.StatusUnauthorized, session.Access, p.member)
}

// A follower's strict modes use its member's store, and its revocations.ack applies on reload.
func TestFollowerHonoursItsSettings(t *testing.T) {
	t.Parallel()
	p := newPair(t)
	p.serveMember("data", "--nats.embedded", launch.FreeAddr(t), "--one-time.strict", "true", loneName, loneMember)
	p.write("node.yaml", "log: {level: info}\n")
	follower := p.serveFollower("--config", "node.yaml", "--issuer.refresh-mode", "strict",
		"--issuer.single-session", "subject", "--issuer.single-session-mode", "strict")

	first := awaitLogin(t, p.follower, p.adminToken())
	second := logIn(t, p.follower, p.adminToken())
	awaitCheck(t, http.StatusUnauthorized, first.Access, p.member)
	awaitCheck(t, http.StatusOK, second.Access, p.member)
	if got := refreshRequest(p.follower, second.Refresh).obtain(t); got.status != http.StatusOK {
		t.Errorf("a strict refresh gets %d %s", got.status, got.Error)
	}

	p.write("node.yaml", "revocations: {ack: 1}\n") // A lone member cannot meet it.
	follower.Signal(syscall.SIGHUP)
	awaitLog(follower, "SIGHUP")
	revoke := at(p.follower, "revoke", "--scope", "jti", "--id", "x", "--timeout", "1s")
	p.expect(p.try("", revoke...), exitUnconfirmed, "")
}

// A follower without a lifetime of its own takes the member's, and refuses that member once it is rebuilt empty.
func TestFollowerKnowsItsCluster(t *testing.T) {
	t.Parallel()
	p := newPair(t)
	member := p.serveMember("blue", "--tokens.max-lifetime", "24h")
	p.serveFollower()
	session := logIn(t, p.follower, p.adminToken())
	if got := send(t, p.follower, "DELETE /v1/sessions"+site.Patiently, session.Access); got.Status != http.StatusOK {
		t.Fatalf("a logout at the follower gets %d %s", got.Status, got.Body)
	}
	awaitCheck(t, http.StatusUnauthorized, session.Access, p.member)
	reasons := func() string { return send(t, p.follower, "GET /readyz", "").Body }
	if said := reasons(); strings.Contains(said, "lifetime") {
		t.Errorf("the default lifetime counts as a conflict: %s", said)
	}

	member.Kill()
	p.serveMember("green")
	fixtures.Eventually(t, "the follower reports the last copy", func() bool {
		return strings.Contains(reasons(), "rescind backup")
	})
	if view := send(t, p.follower, "GET /v1/cluster", p.adminToken()).Body; !strings.Contains(view, `"other-cluster"`) {
		t.Errorf("there is no finding: %s", view)
	}
}
