package server

import (
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/cmd/node/e2e/internal/launch"
	"rescind/cmd/node/e2e/internal/site"
)

// TestServeKeepsRevocationsAcrossChangesOfNames logs out at a member and at its follower, and restarts both with other
// settings.
func TestServeKeepsRevocationsAcrossChangesOfNames(t *testing.T) {
	t.Parallel()
	const secret = "q7Vn2xLp9ZcR4tYw8KdHs3BmJf6GaE1uXo5NiC0eTzWb"
	const claims = "subject-claim: uid, subject-prefix-claim: tenant"
	w := newWorkspace(t)
	w.write("secret", secret)
	nodes := map[string]string{"member": launch.FreeAddr(t), "follower": launch.FreeAddr(t)}
	feed := launch.FreeAddr(t)
	var running []*launch.Process
	common := []string{
		"--cluster.key-file", "cluster.key", "--admin.token-file", "admin.token", "--tokens.issuers", "own.yaml",
	}
	member := []string{
		"--gossip.bind", "127.0.0.1:0", "--follow.listen", feed, "--follow.writes=allow",
		loneName, loneMember, onDisk, alone, firstDeployment(),
	}
	stopAndChange := func(fields string) {
		for _, p := range running {
			p.Stop()
		}
		running = nil
		w.write("own.yaml", "- {allow-no-iss: true, algorithms: [HS256], hs256-secret-file: secret, "+fields+"}")
	}
	restart := func(fields string) {
		stopAndChange(fields)
		running = []*launch.Process{
			w.serve(nodes["member"], append(common, member...)...),
			w.serve(nodes["follower"], append(common, "--cluster.follow", feed)...),
		}
	}
	issued := time.Now()
	mint := func(pairs ...string) string {
		all := jwt.MapClaims{"iat": issued.Unix(), "exp": issued.Add(time.Hour).Unix()}
		for i := 0; i < len(pairs); i += 2 {
			all[pairs[i]] = pairs[i+1]
		}
		raw, err := jwt.NewWithClaims(jwt.SigningMethodHS256, all).SignedString([]byte(secret))
		launch.Must(t, err)
		return raw
	}
	want := func(role, what string, status int, route, raw string) {
		t.Helper()
		if got := send(t, nodes[role], route, raw); got.Status != status {
			t.Errorf("%s, %s: %d %s; want %d", role, what, got.Status, got.Body, status)
		}
	}
	admin := func(role string, args ...string) string { return w.try("", at(nodes[role], args...)...).Output() }

	restart("issuer: app, " + claims)
	for role := range nodes {
		want(role, "a logout", 200, "DELETE /v1/session"+site.Patiently, mint("sid", role))
		admin(role, "suspend", "banned-"+role)
		want(role, "a suspended user", 401, "GET /v1/check", mint("uid", "banned-"+role))

		want(role, "a logout everywhere", 200, "DELETE /v1/sessions"+site.Patiently, mint("sub", role, "uid", "7"+role))
		want(role, "a refresh token without uid", 401, "GET /v1/check?require_type=refresh",
			mint("sub", role, "type", "refresh"))

		want(role, "a logout without a tenant", 200, "DELETE /v1/sessions"+site.Patiently, mint("sub", role+":1"))
		want(role, "the tenant's user", 200, "GET /v1/check", mint("sub", "1", "tenant", role))
	}

	restart("issuer: shop, issuer-aliases: [app], " + claims)
	for role := range nodes {
		want(role, "a logout under the old name", 401, "GET /v1/check", mint("sid", role))
		want(role, "a suspension under the old name", 401, "GET /v1/check", mint("uid", "banned-"+role))
		if status := admin(role, "status"); strings.Contains(status, "those revocations ended") {
			t.Errorf("%s has a finding although no token is revived:\n%s", role, status)
		}
	}

	for fields, cure := range map[string]string{
		"issuer: shop, " + claims:                   "add that name to issuer-aliases",
		"issuer: app, subject-prefix-claim: tenant": "another value of subject-claim",
	} {
		stopAndChange(fields)
		w.expect(w.checkConfig(append(common, member...)...), 2, cure)
	}
}
