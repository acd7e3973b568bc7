package main

import (
	"context"
	"crypto/rand"
	"io"
	"maps"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/internal/testing/fixtures"
)

// appSite is one node in this process that trusts an application with Simple JWT.
type appSite struct {
	t                 *testing.T
	dir, addr, secret string
	admin             string
}

// startAppSite starts the node. fields are added to the issuer's entry.
func startAppSite(t *testing.T, fields string) *appSite {
	s := &appSite{t: t, dir: t.TempDir(), addr: freePorts(t, 1)[0], secret: rand.Text() + rand.Text(), admin: rand.Text()}
	put(t, filepath.Join(s.dir, "jwt.secret"), s.secret)
	put(t, filepath.Join(s.dir, "admin.token"), s.admin)
	put(t, filepath.Join(s.dir, "node.yaml"), `
http: {addr: "`+s.addr+`"}
admin: {token-file: admin.token}
data: {dir: "`+filepath.ToSlash(filepath.Join(s.dir, "data"))+`"}
store: {empty-until: `+fixtures.EmptyUntilText()+`} # The application has issued tokens before.
gossip: {bind: "127.0.0.1:0"}
cluster: {alone: true}
checks: {on-stale: serve} # The cluster is open.
shutdown: {delay: 0s}
tokens: {issuers: [{issuer: app, preset: simplejwt, hs256-secret-file: jwt.secret, `+fields+`}]}`)
	ctx, stop := context.WithCancel(context.Background())
	var log lockedBuffer
	done := make(chan struct{})
	go func() {
		defer close(done)
		run(ctx, []string{"serve", "--config", filepath.Join(s.dir, "node.yaml"), noPeers}, nil, io.Discard, &log)
	}()
	t.Cleanup(func() { stop(); <-done })
	fixtures.Eventually(t, "the node is ready", func() bool {
		select {
		case <-done:
			t.Fatalf("the node has stopped: %s", &log)
		default:
		}
		code, _ := request(t, "GET", "http://"+s.addr+"/readyz", "")
		return code == 200
	})
	return s
}

// token returns a token that was issued a minute ago. kind is access or refresh.
func (s *appSite) token(kind string, user any, more ...jwt.MapClaims) string {
	now := time.Now().Unix()
	claims := jwt.MapClaims{"token_type": kind, "user_id": user, "jti": rand.Text(), "iat": now - 60, "exp": now + 600}
	for _, m := range more {
		maps.Copy(claims, m)
	}
	raw, err := jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString([]byte(s.secret))
	if err != nil {
		s.t.Fatal(err)
	}
	return raw
}

// expect runs a command as an administrator. Its output must contain each of want, or lack those that start with "!".
func (s *appSite) expect(code int, stdin, line string, want ...string) {
	s.t.Helper()
	expectCommand(s.t, code, stdin,
		line+" --addr "+s.addr+" --admin-token-file "+filepath.Join(s.dir, "admin.token"), want...)
}

func expectCommand(t *testing.T, code int, stdin, line string, want ...string) {
	t.Helper()
	var out strings.Builder
	got := run(t.Context(), patientCommand(strings.Fields(line)), strings.NewReader(stdin), &out, &out)
	if got != code {
		t.Errorf("%s: exit code %d, want %d:\n%s", line, got, code, &out)
	}
	for _, part := range want {
		if text, absent := strings.CutPrefix(part, "!"); strings.Contains(out.String(), text) == absent {
			t.Errorf("%s: want %q in:\n%s", line, part, &out)
		}
	}
}

// Step 4 of docs/server/import-blacklist.md must give different answers before and after the import.
func TestCheckARefreshToken(t *testing.T) {
	t.Parallel()
	s := startAppSite(t, "")
	access, refresh := s.token("access", 7), s.token("refresh", 7, jwt.MapClaims{"jti": "listed"})
	for _, check := range []string{"check", "check --explain"} {
		s.expect(0, refresh, check+" --require-type refresh", "valid")
		s.expect(1, refresh, check, "--require-type refresh")
		s.expect(1, access, check+" --require-type refresh", "not a refresh token")
		s.expect(0, access, check+" --require-type access", "valid")
		s.expect(2, access, check+" --require-type id", "use access or refresh")
	}
	s.expect(0, "listed\n", "revoke --file -")
	s.expect(1, refresh, "check --require-type refresh", "revoked")
	s.expect(1, refresh, "check --explain --require-type refresh", "revoked: ", "listed")
}

// call sends a request as an administrator, and checks the status and a part of the answer.
func (s *appSite) call(method, path, body string, status int, want string) {
	s.t.Helper()
	path = patientPath(method, path)
	req, err := http.NewRequestWithContext(s.t.Context(), method, "http://"+s.addr+path, strings.NewReader(body))
	if err != nil {
		s.t.Fatal(err)
	}
	req.Header = http.Header{"Authorization": {"Bearer " + s.admin}, "Content-Type": {"application/json"}}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		s.t.Fatal(err)
	}
	defer resp.Body.Close()
	if answer, _ := io.ReadAll(resp.Body); resp.StatusCode != status || !strings.Contains(string(answer), want) {
		s.t.Errorf("%s %s: %d %s; want %d and %q", path, body, resp.StatusCode, answer, status, want)
	}
}

func TestCheckASubject(t *testing.T) {
	t.Parallel()
	s := startAppSite(t, "issuer-aliases: [old], subject-prefix-claim: tenant")
	s.expect(0, "", "check --subject 7", "not suspended", "no logout", "!warning")
	s.expect(0, "", "reinstate 7")
	s.expect(0, "", "check --subject 7", "not suspended", "no logout")

	until := time.Now().Add(time.Hour).UTC().Format(time.RFC3339)
	s.expect(0, "", "suspend 7 --until "+until)
	for _, who := range []string{"7", "7 --iss app", "7 --iss old", "acme:7", "7 --explain"} {
		s.expect(1, "", "check --subject "+who, "suspended until "+until, "!logged out")
	}
	s.expect(1, "", "check --subject 7 --json", `"suspended":true`, `"suspended_until":"`+until)
	s.expect(0, "", "check --subject 7 --iss ap", "not suspended", "does not trust the issuer")
	s.expect(0, "", "reinstate 7")
	s.expect(0, "", "check --subject 7", "not suspended", "An earlier suspension has ended")

	before := time.Now().Add(-time.Hour).UTC().Format(time.RFC3339)
	s.expect(0, "", "revoke --scope sub --id 8 --issued-before "+before)
	s.expect(0, "", "check --subject 8", "logged out everywhere: tokens issued up to "+before)
	s.call("POST", "/v1/explain", `{"sub":"8","iss":"app"}`, 200, `"logged_out":true,"issued_before":"`+before)
	s.expect(0, "", "revoke --scope iss --iss app")
	s.expect(0, "", "check --subject 9", "All users of the issuer were logged out")
	s.expect(0, "", "revoke --scope iss --iss app --withdraw")
	s.expect(0, "", "check --subject 9", "including new ones")

	for _, body := range []string{`{"sub":""}`, `{"sub":"7","token":"t"}`, `{"sub":"7","require_type":"access"}`} {
		s.call("POST", "/v1/explain", body, 400, `"field":"sub"`)
	}
	s.call("POST", "/v1/explain", `{"token":"t","iss":"app"}`, 400, `"field":"iss"`)
	s.expect(2, "", "check --subject 7 token.txt", "--subject")
	s.expect(2, "", "check --subject=", "--subject")
	s.expect(2, "", "check --iss app", "--iss needs --subject")
	expectCommand(t, 2, "", "check --subject 7 --addr "+s.addr, "--admin-token-file")
}
