package main

import (
	"net/http"
	"strings"
	"syscall"
	"testing"

	"rescind/internal/testing/fixtures"
)

// post sends an administrator's request without a body to node i.
func (d *drill) post(i int, path string) (int, string) {
	return request(d.t, "POST", "http://"+d.http[i]+path, d.load.admin)
}

// awaitAnswer repeats a request to node i until the answer has that status and contains text.
func (d *drill) awaitAnswer(i int, method, path, token string, status int, text string) {
	d.t.Helper()
	fixtures.Eventually(d.t, method+" "+path+" answers "+http.StatusText(status)+" with "+text, func() bool {
		code, body := request(d.t, method, "http://"+d.http[i]+path, token)
		return code == status && strings.Contains(body, text)
	})
}

// TestDrillSuspension suspends a user in a cluster that mixes the sources with a release that knows nothing of
// suspensions. Nodes 0 to 2 are members, node 3 is a relay, and node 4 follows the relay.
func TestDrillSuspension(t *testing.T) {
	needDrills(t)
	if *drillFrom == "" {
		t.Skip("needs the release 6b55d7a; run .ci/nightly upgrade")
	}
	const suspend, reinstate = "/v1/subjects/mallory/suspend?ack=all", "/v1/subjects/mallory/reinstate?ack=all"
	old, next := *drillFrom, binary(t, "rescind")
	d := newDrill(t, old, namedMembers...)
	admin, before := d.load.admin, d.mint("mallory", "phone")
	checks := func(token string, status int, text string, nodes ...int) {
		t.Helper()
		for _, i := range nodes {
			d.awaitAnswer(i, "GET", "/v1/check", token, status, text)
		}
	}

	// Suspending is refused, and has no effect, while a member is old. An old relay passes the request on.
	d.replace(next, 4)
	d.awaitAnswer(4, "POST", suspend, admin, http.StatusConflict, "member-too-old")
	d.replace(next, 0, 1)
	if code, body := d.post(0, suspend); code != http.StatusConflict || !strings.Contains(body, "member-too-old") {
		t.Fatalf("with an old member: %d %s", code, body)
	}
	d.load.without(2, func() { // A named member that has stopped still counts.
		if err := d.processes[2].end(t, syscall.SIGTERM); err != nil {
			t.Error(err)
		}
		if code, body := d.post(0, strings.TrimSuffix(suspend, "?ack=all")); code != http.StatusConflict {
			t.Errorf("with an old member that has stopped: %d %s", code, body)
		}
		d.serve(2, old)
		d.ready()
	})
	d.expect(http.StatusOK, before)

	// The old relay carries the suspension in both directions. It refuses only the old token, and is reported.
	d.replace(next, 2)
	d.awaitAnswer(4, "POST", suspend, admin, http.StatusCreated, `"until"`)
	d.awaitAnswer(0, "POST", suspend, admin, http.StatusCreated, "too old to enforce suspensions")
	d.awaitAnswer(1, "GET", "/v1/cluster", admin, http.StatusOK, "suspension-old-follower")
	d.expect(http.StatusUnauthorized, before)
	during := d.mint("mallory", "laptop")
	checks(during, http.StatusUnauthorized, `"suspended"`, 0, 1, 2, 4)
	checks(during, http.StatusOK, "", 3)

	// Old members open their data directories, keep the suspension, and hand it to an upgraded, empty member.
	d.replace(old, 0, 1)
	d.awaitAnswer(2, "GET", "/v1/cluster", admin, http.StatusOK, "suspension-old-member")
	d.settings[2] = append(d.settings[2], "--data.dir", "empty")
	d.replace(next, 2)
	checks(during, http.StatusUnauthorized, `"suspended"`, 2)

	// Old members store and acknowledge a reinstatement, and refuse the tokens of the suspension from then on.
	d.awaitAnswer(2, "POST", reinstate, admin, http.StatusCreated, "")
	d.expect(http.StatusUnauthorized, during)
	d.replace(next, 0, 1, 3)
	d.expect(http.StatusUnauthorized, during)
	d.expect(http.StatusOK, d.mint("mallory", "tablet"))
	d.refuses(d.load.stop())
}
