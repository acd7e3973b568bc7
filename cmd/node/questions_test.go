package main

import (
	"context"
	"crypto/rand"
	"io"
	"maps"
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
data: {dir: "`+filepath.Join(s.dir, "data")+`"}
gossip: {bind: "127.0.0.1:0"}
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
	got := run(t.Context(), strings.Fields(line), strings.NewReader(stdin), &out, &out)
	if got != code {
		t.Errorf("%s: exit code %d, want %d:\n%s", line, got, code, &out)
	}
	for _, part := range want {
		if text, absent := strings.CutPrefix(part, "!"); strings.Contains(out.String(), text) == absent {
			t.Errorf("%s: want %q in:\n%s", line, part, &out)
		}
	}
}

// Step 4 of docs/blacklist.md must give different answers before and after the import.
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
