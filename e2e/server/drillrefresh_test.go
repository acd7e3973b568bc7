package server

import (
	"encoding/base64"
	"strings"
	"testing"

	"rescind/cmd/node/e2e/internal/launch"
	"rescind/cmd/node/e2e/internal/site"
)

// refreshTokenOf sends a login or a refresh, and returns the refresh token, or "" if the request is refused.
func (d *drill) refreshTokenOf(r request) string {
	d.T.Helper()
	got := r.obtain(d.T)
	if got.Refresh == "" && got.Error != "invalid_grant" {
		d.T.Fatalf("%s answers %s with %d %s", r.addr, r.route, got.status, got.Error)
	}
	return got.Refresh
}

func (d *drill) login(i int) string {
	return d.refreshTokenOf(loginRequest(d.nodes[i].Addr(), site.AdminToken, "ada"))
}

func (d *drill) refresh(i int, token string) string {
	return d.refreshTokenOf(refreshRequest(d.nodes[i].Addr(), token))
}

func hasGeneration(token string) bool {
	_, rest, _ := strings.Cut(token, ".")
	payload, _, _ := strings.Cut(rest, ".")
	claims, _ := base64.RawURLEncoding.DecodeString(payload)
	return strings.Contains(string(claims), `"urn:rescind:gen":`)
}

// TestDrillRefresh refreshes sessions in a cluster that mixes the sources with a release that reads no counters.
func TestDrillRefresh(t *testing.T) {
	needDrills(t)
	if *drillFrom == "" {
		t.Skip("needs the release 0.3; run .ci/nightly upgrade")
	}
	old := *drillFrom
	next := launch.Rescind(t)
	d := newDrill(t, old, namedMembers...)
	for _, n := range d.nodes {
		addSettings(n, append(d.issuing(), "--issuer.audience", "api")...)
	}
	d.replace(old, 2, 4)
	chain := []string{d.login(2)}
	refreshAt := func(wantGeneration bool, nodes ...int) {
		t.Helper()
		for _, i := range nodes {
			token := d.refresh(i, chain[len(chain)-1])
			if token == "" || hasGeneration(token) != wantGeneration {
				t.Fatalf("node %d: refreshed %v, with a generation %v", i, token != "", hasGeneration(token))
			}
			chain = append(chain, token)
		}
	}

	// An old member holds the generations back, and then an old follower of an upgraded relay does.
	d.replace(next, 0, 1, 3)
	refreshAt(false, 0, 2, 1, 3, 4)
	d.replace(next, 2)
	for range 3 {
		d.load.awaitProgress()
		refreshAt(false, 0, 1, 2, 3, 4)
	}
	d.replace(next, 4)
	for i := range d.nodes {
		d.Await("logins get generations", func() bool { return hasGeneration(d.login(i)) })
	}
	lastOld := chain[len(chain)-1]
	refreshAt(true, 4, 0, 1, 2, 3)
	first := d.login(0)
	newest := d.refresh(0, d.refresh(0, first))
	d.load.awaitProgress()
	d.load.awaitFresh()

	// After a downgrade, a member refreshes no token with a generation, and still notices the reuse of an earlier one.
	d.replace(old, 0)
	if d.refresh(0, first) != "" || d.refresh(0, newest) != "" || d.refresh(0, lastOld) != "" {
		t.Error("the old member refreshes a token whose use it cannot know")
	}
	d.Await("the reuse at the old member ends the session", func() bool {
		return d.refresh(1, chain[len(chain)-1]) == ""
	})

	// The old release has kept the counters.
	d.replace(next, 0)
	if d.refresh(0, first) != "" || d.refresh(0, newest) != "" {
		t.Error("a reuse after the second upgrade does not end the session")
	}
	d.refuses(d.load.stop())
}
