package main

import (
	"bytes"
	"net/http"
	"net/url"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"rescind/cmd/node/internal/client"
	"rescind/internal/testing/fixtures"
)

// followerSite is the directory, keys and addresses of one member and one follower.
type followerSite struct {
	t                            *testing.T
	dir, admin                   string
	member, follower, feed, nats string
}

func newFollowerSite(t *testing.T) *followerSite {
	addrs := freePorts(t, 4)
	s := &followerSite{t: t, dir: t.TempDir(), member: addrs[0], follower: addrs[1], feed: addrs[2], nats: addrs[3]}
	s.command("keys", "generate", "--dir", s.dir)
	s.admin = strings.TrimSpace(get(t, s.file("admin.token")))
	return s
}

func (s *followerSite) file(name string) string { return filepath.Join(s.dir, name) }

// command runs the CLI and returns its standard output and standard error.
func (s *followerSite) command(args ...string) string {
	s.t.Helper()
	var out bytes.Buffer
	if code := run(s.t.Context(), args, nil, &out, &out); code != 0 {
		s.t.Fatalf("%v: %s", args, &out)
	}
	return out.String()
}

func (s *followerSite) at(addr string, args ...string) []string {
	return append(args, "--addr", "http://"+addr, "--admin-token-file", s.file("admin.token"))
}

func (s *followerSite) settings(addr string, own ...string) []string {
	return append(own, "--http.addr", addr, "--admin.token-file", s.file("admin.token"), "--shutdown.delay", "0s",
		"--issuer.url", "https://auth.example", "--issuer.keys-file", s.file("issuer.jwks"))
}

func (s *followerSite) serve(addr string, own ...string) *process {
	s.t.Helper()
	p := start(s.t, s.dir, binary(s.t, "rescind"), append([]string{"serve"}, s.settings(addr, own...)...)...)
	s.awaitStatus(http.StatusOK, addr, "/readyz/fresh", "")
	return p
}

func (s *followerSite) serveMember(data string, own ...string) *process {
	return s.serve(s.member,
		append(own, "--cluster.key-file", s.file("cluster.key"), "--data.dir", data, "--follow.listen", s.feed)...)
}

func (s *followerSite) following(own ...string) []string {
	return append(own, "--cluster.follow", s.feed, "--follow.key-file", s.file("follower.key"))
}

func (s *followerSite) awaitStatus(want int, addr, path, token string) {
	s.t.Helper()
	fixtures.Eventually(s.t, path+" answers "+http.StatusText(want), func() bool {
		status, _ := request(s.t, http.MethodGet, "http://"+addr+path, token)
		return status == want
	})
}

func (s *followerSite) login(addr string) (session tokens) {
	s.t.Helper()
	if !login(s.t, addr, s.admin, &session) {
		s.t.Fatal("the login has failed")
	}
	return session
}

// A follower whose writes are refused reports them everywhere. Once its member is gone it fails
// the fresh readiness probe, writes a backup that restores into an empty member, and logs on
// SIGTERM what it could not hand over.
func TestFollowerWithPendingWrites(t *testing.T) {
	t.Parallel()
	s := newFollowerSite(t)
	member := s.serveMember("data", "--follow.writes", "refuse")
	own := s.following("--checks.max-staleness", "2s", "--revocations.max", "5")
	const warning = "revocations.max has no effect on a follower"
	check := append([]string{"config", "check"}, s.settings(s.follower, own...)...)
	if said := s.command(check...); !strings.Contains(said, warning) {
		t.Errorf("config check: %s", said)
	}
	follower := s.serve(s.follower, own...)
	session := s.login(s.member)
	if status, body := request(t, http.MethodDelete, "http://"+s.follower+"/v1/session", session.Access); status != 503 {
		t.Fatalf("a logout that the member refuses: %d %s", status, body)
	}
	const finding = "1 revocation is in effect only at this follower"
	for path, want := range map[string]string{
		"/v1/cluster": `"writes-pending"`, "/": finding, "/metrics": "\nrescind_revocations_pending 1\n",
	} {
		if _, body := request(t, http.MethodGet, "http://"+s.follower+path, s.admin); !strings.Contains(body, want) {
			t.Errorf("%s lacks %q: %.2000s", path, want, body)
		}
	}
	var out bytes.Buffer
	if run(t.Context(), s.at(s.follower, "status"), nil, &out, &out); !strings.Contains(out.String(), finding) {
		t.Errorf("status: %s", &out)
	}

	member.kill()
	s.awaitStatus(http.StatusServiceUnavailable, s.follower, "/readyz/fresh", "")
	s.command("healthcheck", "--addr", s.follower)
	if run(t.Context(), []string{"healthcheck", "--fresh", "--addr", s.follower}, nil, &out, &out) == 0 {
		t.Error("healthcheck --fresh passes on a stale follower")
	}
	s.command(s.at(s.follower, "backup", s.file("last-copy"))...)
	if err := follower.end(t, syscall.SIGTERM); err != nil {
		t.Error(err)
	}
	for _, want := range []string{warning, "no member has stored", "pending=1"} {
		if !strings.Contains(follower.out.String(), want) {
			t.Errorf("the follower's log lacks %q", want)
		}
	}

	s.serveMember("empty")
	if said := s.command(s.at(s.member, "restore", s.file("last-copy"))...); !strings.Contains(said, "follower's backup") {
		t.Errorf("restore: %s", said)
	}
	s.awaitStatus(http.StatusUnauthorized, s.member, "/v1/check", session.Access)
}

// A follower's strict modes use its member's store, and its revocations.ack applies on reload.
func TestFollowerHonoursItsSettings(t *testing.T) {
	t.Parallel()
	s := newFollowerSite(t)
	s.serveMember("data", "--nats.embedded", s.nats, "--one-time.strict", "true")
	put(t, s.file("node.yaml"), "log: {level: info}\n")
	follower := s.serve(s.follower, s.following("--config", s.file("node.yaml"), "--issuer.refresh-mode", "strict",
		"--issuer.single-session", "subject", "--issuer.single-session-mode", "strict")...)
	var first tokens
	fixtures.Eventually(t, "a strict login", func() bool { return login(t, s.follower, s.admin, &first) })
	second := s.login(s.follower)
	s.awaitStatus(http.StatusUnauthorized, s.member, "/v1/check", first.Access)
	s.awaitStatus(http.StatusOK, s.member, "/v1/check", second.Access)
	resp, err := http.PostForm("http://"+s.follower+"/oauth2/token",
		url.Values{"grant_type": {"refresh_token"}, "refresh_token": {second.Refresh}})
	if err != nil {
		t.Fatal(err)
	}
	if resp.Body.Close(); resp.StatusCode != http.StatusOK {
		t.Errorf("a strict refresh: %s", resp.Status)
	}

	put(t, s.file("node.yaml"), "revocations: {ack: 1}\n") // a lone member cannot meet it
	follower.cmd.Process.Signal(syscall.SIGHUP)
	fixtures.Eventually(t, "the reload", func() bool { return strings.Contains(follower.out.String(), "SIGHUP") })
	var out bytes.Buffer
	revoke := s.at(s.follower, "revoke", "--scope", "jti", "--id", "x", "--timeout", "1s")
	if code := run(t.Context(), revoke, nil, &out, &out); code != client.ExitUnconfirmed {
		t.Errorf("a revocation under revocations.ack: 1 exits with %d: %s", code, &out)
	}
}
