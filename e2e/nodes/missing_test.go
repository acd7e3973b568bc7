package nodes

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/internal/testing/fixtures"
)

const refreshCheck = "/v1/check?require_type=refresh"

// loneServer is one server with a disk, whose settings change between its runs.
type loneServer struct {
	*served
	stop func()
}

func newLoneServer(t *testing.T) *loneServer {
	s := &served{t: t, dir: t.TempDir(), addr: freePorts(t, 1)[0]}
	put(t, s.file("secret"), string(loginSecret))
	put(t, s.file("admin"), adminToken)
	return &loneServer{served: s, stop: func() {}}
}

// restart runs the server with this tokens.max-lifetime, and with these fields in its issuer's entry.
func (s *loneServer) restart(maxLifetime, fields string) {
	s.t.Helper()
	s.stop()
	put(s.t, s.file("node.yaml"), fmt.Sprintf("tokens: {max-lifetime: %s, issuers: [{issuer: app, allow-no-iss: true, "+
		"hs256-secret-file: %q, %s}]}", maxLifetime, s.file("secret"), fields))
	args := []string{
		"--config", s.file("node.yaml"), "--http.addr", s.addr, "--data.dir", s.file("data"), alone,
		"--shutdown.delay", "0s", "--admin.token-file", s.file("admin"),
	}

	ctx, cancel := context.WithCancel(s.t.Context())
	ended := make(chan error, 1)
	go func() { ended <- runServer(ctx, args, &s.log) }()
	s.stop = sync.OnceFunc(func() {
		cancel()
		if err := <-ended; err != nil {
			s.t.Errorf("serve ends with %v:\n%s", err, s.log.String())
		}
	})
	s.t.Cleanup(s.stop)
	fixtures.Eventually(s.t, "ready", func() bool { status, _ := s.ask("GET", "/readyz", "", ""); return status == 200 })
}

// mint signs a token that lives for an hour from now. A nil value removes a claim.
func (s *loneServer) mint(claims jwt.MapClaims) string {
	all := jwt.MapClaims{"iat": time.Now().Unix(), "exp": time.Now().Add(time.Hour).Unix()}
	maps.Copy(all, claims)
	maps.DeleteFunc(all, func(_ string, value any) bool { return value == nil })
	return signAtLogin(s.t, all)
}

// logOut returns for how long the logout at path is kept.
func (s *loneServer) logOut(path, raw string) time.Duration {
	s.t.Helper()
	var receipt struct {
		ExpiresAt time.Time `json:"expires_at"`
	}
	status, body := s.ask("DELETE", path, raw, "")
	if err := json.Unmarshal([]byte(body), &receipt); err != nil || status != http.StatusOK {
		s.t.Fatalf("the logout gets %d %s", status, body)
	}
	return time.Until(receipt.ExpiresAt)
}

func TestTheServerRefusesATokenThatALogoutCouldMiss(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		claims jwt.MapClaims
		cures  []string
	}{
		"no user": {
			claims: jwt.MapClaims{"id": "7"},
			cures:  []string{"subject-claim: id", "allow-missing: [sub]"},
		},
		"no iat": {
			claims: jwt.MapClaims{"sub": "ada", "iat": nil},
			cures:  []string{"access-lifetime: 1h"},
		},
		"a refresh token without sid": {
			claims: jwt.MapClaims{"sub": "ada", "device": "phone", "type": "refresh"},
			cures:  []string{"session-claim: device", "allow-missing: [sid]", "preset: jsonwebtoken"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, route := newLoneServer(t), "/v1/check"
			if c.claims["type"] == "refresh" {
				route = refreshCheck
			}
			s.restart("1d", "")
			s.want(200, "a machine", "GET", "/v1/check", s.mint(jwt.MapClaims{"client_id": "billing"}), "")
			for range 2 {
				s.want(503, "without a setting", "GET", route, s.mint(c.claims), "")
			}
			if n := strings.Count(s.log.String(), "allow-missing"); n != 1 {
				t.Errorf("the log names the way out %d times, want once:\n%s", n, s.log.String())
			}

			for _, cure := range c.cures {
				s.restart("1d", cure)
				s.want(200, cure, "GET", route, s.mint(c.claims), "")
			}

			s.restart("1d", "")
			raw := s.mint(c.claims)
			s.logOut("/v1/session", raw)
			s.want(401, "after its logout", "GET", route, raw, "")
		})
	}
}

func TestTheServerNamesEveryMissingSettingAtOnce(t *testing.T) {
	t.Parallel()
	s := newLoneServer(t)
	s.restart("1d", "")
	raw := s.mint(jwt.MapClaims{"id": "7", "aud": "api", "type": "refresh", "iat": nil})
	status, body := s.ask("GET", refreshCheck, raw, "")
	for _, text := range []string{"no user", "no iat", "no sid", "no audience"} {
		if status != http.StatusServiceUnavailable || !strings.Contains(body, text) {
			t.Errorf("got %d %s, want 503 with %q", status, body, text)
		}
	}

	_, line, _ := strings.Cut(s.log.String(), "refused a well-signed token")
	line, _, _ = strings.Cut(line, "\n")
	settings := []string{"subject-claim", "iat to allow-missing", "session-claim", "audience", "empty-until"}
	for _, setting := range settings {
		if !strings.Contains(line, setting) {
			t.Errorf("the log's line lacks %s: %s", setting, line)
		}
	}

	s.want(503, "an access token", "GET", "/v1/check", s.mint(jwt.MapClaims{"sub": "ada", "iat": nil}), "")
	if !strings.Contains(s.log.String(), "access-lifetime") {
		t.Errorf("the log omits the cure for a token with other needs:\n%s", s.log.String())
	}
}

// The logout of the long token's user is kept only for the former lifetime.
func TestRaisingALoneServersLifetimeRevivesNothing(t *testing.T) {
	t.Parallel()
	s := newLoneServer(t)
	s.restart("1h", "")
	inADay := time.Now().Add(24 * time.Hour).Unix()
	long, good := s.mint(jwt.MapClaims{"sub": "ada", "exp": inADay}), s.mint(jwt.MapClaims{"sub": "bob"})
	s.logOut("/v1/sessions", s.mint(jwt.MapClaims{"sub": "eve"})) // It answers in a later second.

	for range 2 {
		s.restart("2d", "")
		s.want(401, "a token that was too long", "GET", "/v1/check", long, "")
		s.want(200, "a token that was good", "GET", "/v1/check", good, "")
		s.want(200, "a new token", "GET", "/v1/check", s.mint(jwt.MapClaims{"sub": "ada", "exp": inADay}), "")
	}
}

func TestLoweringALoneServersLifetimeCanBeRolledBack(t *testing.T) {
	t.Parallel()
	s := newLoneServer(t)
	s.restart("2d", "")
	inADay := time.Now().Add(24 * time.Hour).Unix()
	ended := s.mint(jwt.MapClaims{"sub": "ada", "exp": inADay})
	good := s.mint(jwt.MapClaims{"sub": "bob", "exp": inADay})

	s.restart("2h", "")
	if kept := s.logOut("/v1/sessions", s.mint(jwt.MapClaims{"sub": "ada"})); kept < 24*time.Hour {
		t.Errorf("the logout is kept for %v, so the token of a day outlives it", kept)
	}

	s.restart("2d", "")
	s.want(401, "the ended token", "GET", "/v1/check", ended, "")
	s.want(200, "another user's token", "GET", "/v1/check", good, "")
}

func TestRaisingALoneServersRefreshWindowRevivesNothing(t *testing.T) {
	t.Parallel()
	s := newLoneServer(t)
	s.restart("1d", "refresh-window: 1m")
	ended, good := s.mint(jwt.MapClaims{"sub": "ada"}), s.mint(jwt.MapClaims{"sub": "bob"})
	if kept := s.logOut("/v1/session", ended); kept < 23*time.Hour {
		t.Errorf("the logout is kept for %v, so the longer window outlives it", kept)
	}

	s.restart("1d", "refresh-window: 22h")
	s.want(401, "the ended token", "GET", refreshCheck, ended, "")
	s.want(200, "another user's token", "GET", refreshCheck, good, "")
}
