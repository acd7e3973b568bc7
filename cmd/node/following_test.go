package main

import (
	"bytes"
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"rescind/internal/testing/fixtures"
)

// A node without a data directory or the cluster key follows a member through a relay. All three nodes refuse a token
// that is revoked at any of them.
func TestServeFollows(t *testing.T) {
	t.Parallel()
	dir, addrs := t.TempDir(), freePorts(t, 5)
	file := func(name string) string { return filepath.Join(dir, name) }
	command := func(args ...string) string {
		t.Helper()
		var out, errs bytes.Buffer
		if code := run(t.Context(), args, nil, &out, &errs); code != 0 {
			t.Fatalf("%v: %s", args, errs.String())
		}
		return strings.TrimSpace(out.String())
	}
	command("keys", "generate", "--dir", dir)
	put(t, file("follower.key"), command("keys", "follower", "--dir", dir))
	put(t, file("relay.key"), command("keys", "follower", "--dir", dir, "--relay"))
	admin := command("keys", "admin", "--dir", dir)
	theirs := get(t, "../../deploy/follower-issuers.yaml")
	put(t, file("follower-issuers.yaml"), strings.ReplaceAll(theirs, "/keys", dir))
	nodes := [][]string{
		{"--cluster.key-file", file("cluster.key"), "--data.dir", file("data"), "--follow.listen", addrs[3]},
		{
			"--cluster.follow",
			addrs[3],
			"--follow.key-file",
			file("relay.key"),
			"--follow.listen",
			addrs[4],
			"--follow.max",
			"7",
		},
		{"--cluster.follow", addrs[4], "--follow.key-file", file("follower.key")},
	}
	names := []string{"member", "relay", "pod"}
	for i, own := range nodes {
		if i == 0 {
			own = append(own, "--tokens.issuers", file("issuers.yaml"))
			own = append(own, "--issuer.url", "http://127.0.0.1:8081", "--issuer.keys-file", file("issuer.jwks"))
		} else {
			own = append(own, "--tokens.issuers", file("follower-issuers.yaml"))
		}
		args := append([]string{
			"--node.name", names[i], "--http.addr", addrs[i], "--admin.token-file", file("admin.token"),
			"--shutdown.delay", "0s",
		}, own...)
		command(append([]string{"config", "check"}, args...)...)
		start(t, dir, binary(t, "rescind"), append([]string{"serve"}, args...)...)
	}
	check := func(i int, raw string) int {
		status, _ := request(t, http.MethodGet, "http://"+addrs[i]+"/v1/check", raw)
		return status
	}
	for i, name := range names {
		raw := command("keys", "token", "--dir", dir, "--user", name)
		for k := range nodes {
			fixtures.Eventually(t, names[k]+" accepts the token", func() bool { return check(k, raw) == http.StatusOK })
		}
		if status, body := request(t, http.MethodDelete, "http://"+addrs[i]+"/v1/session", raw); status/100 != 2 {
			t.Fatalf("a logout at the %s: %d %s", name, status, body)
		}
		if got := check(i, raw); got != http.StatusUnauthorized {
			t.Errorf("after its logout the %s answers %d", name, got)
		}
		for k := range nodes {
			fixtures.Eventually(
				t,
				names[k]+" refuses what was revoked at the "+name,
				func() bool { return check(k, raw) == http.StatusUnauthorized },
			)
		}
	}
	// A session of the cluster's own issuer, as in docker-compose.cluster.yml.
	var ada tokens
	if !login(t, addrs[0], admin, &ada) || check(2, ada.Access) != http.StatusOK {
		t.Error("a follower does not accept a session of a member")
	}
	if status, body := request(t, http.MethodDelete, "http://"+addrs[2]+"/v1/sessions", ada.Access); status/100 != 2 {
		t.Errorf("a logout from everywhere at a follower: %d %s", status, body)
	}
	fixtures.Eventually(t, "the member refuses the session", func() bool {
		return check(0, ada.Access) == http.StatusUnauthorized
	})
	var view struct {
		Ready     bool     `json:"ready"`
		Staleness *float64 `json:"staleness_ms"`
		Follows   *struct {
			Parent string `json:"parent"`
			Relays int    `json:"relays"`
		} `json:"follows"`
	}
	_, body := request(t, http.MethodGet, "http://"+addrs[2]+"/v1/cluster", admin)
	if err := json.Unmarshal([]byte(body), &view); err != nil || !view.Ready || view.Staleness == nil ||
		view.Follows == nil ||
		view.Follows.Parent != "relay" ||
		view.Follows.Relays != 1 {
		t.Errorf("%v: %s", err, body)
	}
	for _, path := range []string{"/metrics", "/"} {
		if status, _ := request(t, http.MethodGet, "http://"+addrs[2]+path, admin); status != http.StatusOK {
			t.Errorf("%s of a follower: %d", path, status)
		}
	}
	for _, c := range []struct{ command, addr, want string }{
		{"status", addrs[2], "relay, at depth 2"}, {"status", addrs[1], "1 of 7"}, {"members", addrs[2], "A follower"},
	} {
		said := command(c.command, "--addr", "http://"+c.addr, "--admin-token-file", file("admin.token"))
		if !strings.Contains(said, c.want) {
			t.Errorf("%s does not say %q: %s", c.command, c.want, said)
		}
	}
	fixtures.Eventually(t, "the member shows the tree", func() bool {
		status := command("status", "--addr", "http://"+addrs[0], "--admin-token-file", file("admin.token"))
		return strings.Contains(status, "2 including those below relays") && strings.Contains(status, "└─ 1 below it") &&
			strings.Contains(status, "\nstalest")
	})
	if left, err := os.ReadDir(filepath.Join(dir, "rescind-data")); err == nil {
		t.Errorf("a follower has made a folder: %v", left)
	}
}
