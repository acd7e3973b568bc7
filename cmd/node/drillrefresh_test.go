package main

import (
	"encoding/base64"
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"rescind/internal/testing/fixtures"
)

// obtain makes a request for tokens at node i, and returns the refresh token, or "" if the request is refused.
func (d *drill) obtain(i int, path, contentType, body string) string {
	d.t.Helper()
	req, err := http.NewRequestWithContext(d.t.Context(), "POST", "http://"+d.http[i]+path, strings.NewReader(body))
	if err != nil {
		d.t.Fatal(err)
	}
	if req.Header.Set("Content-Type", contentType); path == "/v1/sessions" {
		req.Header.Set("Authorization", "Bearer "+d.load.admin)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		d.t.Fatal(err)
	}
	defer resp.Body.Close()
	var answer struct {
		RefreshToken string `json:"refresh_token"`
		Error        string `json:"error"`
	}
	err = json.NewDecoder(resp.Body).Decode(&answer)
	if err != nil || answer.RefreshToken == "" && answer.Error != "invalid_grant" {
		d.t.Fatalf("node %d answers %s with %s, %q, %v", i, path, resp.Status, answer.Error, err)
	}
	return answer.RefreshToken
}

func (d *drill) login(i int) string {
	return d.obtain(i, "/v1/sessions", "application/json", `{"sub":"ada"}`)
}

func (d *drill) refresh(i int, token string) string {
	return d.obtain(i, "/oauth2/token", "application/x-www-form-urlencoded",
		"grant_type=refresh_token&refresh_token="+token)
}

func hasGeneration(token string) bool {
	_, rest, _ := strings.Cut(token, ".")
	payload, _, _ := strings.Cut(rest, ".")
	claims, _ := base64.RawURLEncoding.DecodeString(payload)
	return strings.Contains(string(claims), `"urn:rescind:gen":`)
}

// TestDrillRefresh refreshes sessions in a cluster that mixes the sources with a release that reads no counters. Nodes
// 0 to 2 are members, node 3 is a relay, and node 4 follows the relay.
func TestDrillRefresh(t *testing.T) {
	needDrills(t)
	if *drillFrom == "" {
		t.Skip("needs the release 21033cc; run .ci/nightly upgrade")
	}
	old, next := *drillFrom, binary(t, "rescind")
	d := newDrill(t, old, namedMembers...)
	for i := range d.settings {
		d.settings[i] = append(d.settings[i], "--issuer.url", "https://auth.example", "--issuer.audience", "api",
			"--issuer.keys-file", "keys/issuer.jwks")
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
	for i := range d.settings {
		fixtures.Eventually(t, "logins get generations", func() bool { return hasGeneration(d.login(i)) })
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
	fixtures.Eventually(t, "the reuse at the old member ends the session", func() bool {
		return d.refresh(1, chain[len(chain)-1]) == ""
	})

	// The old release has kept the counters.
	d.replace(next, 0)
	if d.refresh(0, first) != "" || d.refresh(0, newest) != "" {
		t.Error("a reuse after the second upgrade does not end the session")
	}
	d.refuses(d.load.stop())
}
