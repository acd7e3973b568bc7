package server

import (
	"net/http"
	"strings"
	"testing"

	"rescind/cmd/node/e2e/internal/launch"
	"rescind/cmd/node/e2e/internal/site"
)

// TestDrillSuspension suspends a user in a cluster that mixes the sources with a release that knows nothing of
// suspensions.
func TestDrillSuspension(t *testing.T) {
	needDrills(t)
	if *drillFrom == "" {
		t.Skip("needs the release 0.2; run .ci/nightly upgrade")
	}
	const suspend = "POST /v1/subjects/mallory/suspend?ack=all"
	const reinstate = "POST /v1/subjects/mallory/reinstate?ack=all"
	const admin = site.AdminToken
	old := *drillFrom
	next := launch.Rescind(t)
	d := newDrill(t, old, namedMembers...)
	before := d.mint("mallory")
	checks := func(token string, status int, text string, nodes ...int) {
		t.Helper()
		for _, i := range nodes {
			d.awaitReply(d.nodes[i], "GET /v1/check", token, status, text)
		}
	}

	// Suspending is refused, and has no effect, while a member is old. An old relay passes the request on.
	d.replace(next, 4)
	d.awaitReply(d.nodes[4], suspend, admin, http.StatusConflict, "member-too-old")
	d.replace(next, 0, 1)
	got := d.nodes[0].Send(suspend, admin)
	if got.Status != http.StatusConflict || !strings.Contains(got.Body, "member-too-old") {
		t.Fatalf("with an old member: %d %s", got.Status, got.Body)
	}
	d.load.without(2, func() { // A named member that has stopped still counts.
		d.nodes[2].Stop()
		got := d.nodes[0].Send(strings.TrimSuffix(suspend, "?ack=all"), admin)
		d.nodes[0].Expect("a suspension with an old member that has stopped", got, http.StatusConflict)
		d.Program.Path = old
		d.nodes[2].Start()
		d.awaitReady()
	})
	checks(before, http.StatusOK, "", 0, 1, 2, 3, 4)

	// The old relay carries the suspension in both directions. It refuses only the old token, and is reported.
	d.replace(next, 2)
	d.awaitReply(d.nodes[4], suspend, admin, http.StatusCreated, `"until"`)
	d.awaitReply(d.nodes[0], suspend, admin, http.StatusCreated, "too old to enforce suspensions")
	d.awaitReply(d.nodes[1], "GET /v1/cluster", admin, http.StatusOK, "suspension-old-follower")
	checks(before, http.StatusUnauthorized, "", 0, 1, 2, 3, 4)
	during := d.mint("mallory")
	checks(during, http.StatusUnauthorized, `"suspended"`, 0, 1, 2, 4)
	checks(during, http.StatusOK, "", 3)

	// Old members open their data directories, keep the suspension, and hand it to an upgraded, empty member.
	d.replace(old, 0, 1)
	d.awaitReply(d.nodes[2], "GET /v1/cluster", admin, http.StatusOK, "suspension-old-member")
	addSettings(d.nodes[2], "--data.dir", "empty")
	d.replace(next, 2)
	checks(during, http.StatusUnauthorized, `"suspended"`, 2)

	// Old members store and acknowledge a reinstatement, and refuse the tokens of the suspension from then on.
	d.awaitReply(d.nodes[2], reinstate, admin, http.StatusCreated, "")
	checks(during, http.StatusUnauthorized, "", 0, 1, 2, 3, 4)
	d.replace(next, 0, 1, 3)
	checks(during, http.StatusUnauthorized, "", 0, 1, 2, 3, 4)
	checks(d.mint("mallory"), http.StatusOK, "", 0, 1, 2, 3, 4)
	d.refuses(d.load.stop())
}
