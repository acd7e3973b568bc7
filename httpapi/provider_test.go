package httpapi

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/httpapi/provider"
)

// TestLogoutsOfRealProviders: each logs out a user in the way in which a provider does, and
// then nothing of the user's may work that the provider means to end.
func TestLogoutsOfRealProviders(t *testing.T) {
	now := time.Now()
	event := "events"
	tokenOf := func(pairs ...any) func(t *testing.T) string {
		return func(t *testing.T) string { return accessToken(t, pairs...) }
	}
	withSession, without := tokenOf(), tokenOf("sid", nil)
	another := tokenOf("sid", "session-2")
	for name, c := range map[string]struct {
		ends   provider.Ends
		seen   func(*testing.T) string // an access token that was used before
		logout jwt.MapClaims
		gone   []func(*testing.T) string
		goOn   []func(*testing.T) string
	}{
		"no exp (ory/hydra#4035), and access tokens without sid": {
			seen: without, logout: logoutClaimsOf("exp", nil), gone: []func(*testing.T) string{without},
		},
		"the same, before any token was seen": {
			logout: logoutClaimsOf("exp", nil), gone: []func(*testing.T) string{without},
		},
		"Keycloak: one device": {
			seen: another, logout: logoutClaimsOf(), gone: []func(*testing.T) string{withSession},
			goOn: []func(*testing.T) string{another},
		},
		"Keycloak: log out all sessions names one of them (keycloak#22914)": {
			ends: provider.EndsSubject, seen: withSession, logout: logoutClaimsOf(),
			gone: []func(*testing.T) string{withSession, another},
		},
		"the same, by both": {
			ends: provider.EndsBoth, seen: withSession, logout: logoutClaimsOf("sid", "session-2"),
			gone: []func(*testing.T) string{withSession, another, tokenOf("sub", "bob", "sid", "session-2")},
		},
		"the session alone, as configured": {
			ends: provider.EndsSession, seen: without, logout: logoutClaimsOf(),
			gone: []func(*testing.T) string{withSession}, goOn: []func(*testing.T) string{another},
		},
		"subject is configured, and only a session named": {
			ends: provider.EndsSubject, seen: withSession, logout: logoutClaimsOf("sub", nil),
			gone: []func(*testing.T) string{withSession}, goOn: []func(*testing.T) string{another},
		},
		"a clock that is 25 s ahead": {
			seen: withSession, logout: logoutClaimsOf("iat", now.Add(25*time.Second).Unix(), "exp", nil),
			gone: []func(*testing.T) string{withSession},
		},
		"a clock that is 15 s ahead, also in access tokens": {
			seen:   tokenOf("sid", nil, "iat", now.Add(15*time.Second).Unix()),
			logout: logoutClaimsOf("sid", nil, "iat", now.Add(16*time.Second).Unix()),
			gone:   []func(*testing.T) string{tokenOf("sid", nil, "iat", now.Add(15*time.Second).Unix())},
		},
	} {
		t.Run(name, func(t *testing.T) {
			if _, ok := c.logout[event]; !ok {
				t.Fatal("not a logout token")
			}
			r := newRig(t, func(cfg *Config) {
				cfg.Providers = map[string]provider.Settings{
					testIssuer: {LogoutAudience: []string{relyingParty}, LogoutEnds: c.ends},
				}
			})
			if c.seen != nil {
				r.do("GET", "/v1/check", c.seen(t), "", "")
			}
			if got := r.logout(sign(t, "JWT", c.logout)); got != http.StatusOK {
				t.Fatalf("the logout token is answered by %d: %s", got, r.log)
			}
			for i, raw := range c.gone {
				wantStatus(t, r.do("GET", "/v1/check", raw(t), "", ""), http.StatusUnauthorized)
				if !strings.Contains(r.do("GET", "/v1/check", raw(t), "", "").Body.String(), "revoked") {
					t.Errorf("token %d is refused, but not as revoked", i)
				}
			}
			for _, raw := range c.goOn {
				wantStatus(t, r.do("GET", "/v1/check", raw(t), "", ""), http.StatusOK)
			}
		})
	}
}

// TestMessagesThatComeToNothingAreReported: in the log, at a bounded rate; by a metric; and as a
// finding, until one is applied.
func TestMessagesThatComeToNothingAreReported(t *testing.T) {
	refused := func(r *rig) { r.logout(sign(t, "logout+jwt", logoutClaimsOf("aud", "another-client"))) }
	forged := func(r *rig) {
		raw := sign(t, "logout+jwt", logoutClaimsOf())
		r.logout(raw[:len(raw)-6] + "AAAAAA")
	}
	empty := func(r *rig) {
		r.do("GET", "/v1/check", accessToken(t, "sid", nil), "", "")
		r.logout(sign(t, "logout+jwt", logoutClaimsOf("sub", nil, "jti", rand.Text())))
	}
	for name, c := range map[string]struct {
		send            func(*rig)
		finding, result string
	}{
		"meant for another client": {refused, "issuer-messages-refused", "refused"},
		"forged":                   {forged, "issuer-messages-unsigned", "refused"},
		"names what no token has":  {empty, "issuer-messages-empty", "empty"},
		"an event for another receiver": {func(r *rig) { r.pushed(event(disabled, bySub, "aud", "other")) },
			"issuer-messages-refused", "refused"},
		"a stream that was disabled": {func(r *rig) {
			const updated = "https://schemas.openid.net/secevent/ssf/event-type/stream-updated"
			wantStatus(t, r.pushed(event(updated, bySub, "events", object{updated: object{"status": "disabled"}})),
				http.StatusAccepted)
		}, "issuer-events-stopped", "ignored"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, func(c *Config) {
				c.Providers = map[string]provider.Settings{
					testIssuer: {LogoutAudience: []string{relyingParty}, EventAudience: []string{receiver}},
				}
			})
			for range 20 {
				c.send(r)
			}
			if n := strings.Count(r.log.String(), "identity provider"); n == 0 || n > 5 {
				t.Errorf("%d lines in the log:\n%s", n, r.log)
			}
			if page := r.do("GET", "/metrics", "", "", "").Body.String(); !strings.Contains(page,
				fmt.Sprintf("result=%q} 20", c.result)) {
				t.Error("not counted")
			}
			if got := r.findings(); !strings.Contains(got, c.finding) {
				t.Errorf("findings: %s", got)
			}
			const enabled = "https://schemas.openid.net/secevent/ssf/event-type/stream-updated"
			r.pushed(event(enabled, bySub, "events", object{enabled: object{"status": "enabled"}, disabled: object{}}))
			r.logout(sign(t, "logout+jwt", logoutClaimsOf("jti", "good")))
			if got := r.findings(); strings.Contains(got, "issuer-messages") || strings.Contains(got, "issuer-events") {
				t.Errorf("findings once messages are applied: %s", got)
			}
		})
	}
}

// findings returns what is wrong with the node, as administrators read it.
func (r *rig) findings() string {
	return r.do("GET", "/v1/cluster", testAdmin, "", "").Body.String()
}

// TestEventTypesAreDocumented, and what each of them ends.
func TestEventTypesAreDocumented(t *testing.T) {
	doc, err := os.ReadFile("../docs/security-events.md")
	if err != nil {
		t.Fatal(err)
	}
	for name, ends := range provider.EventTypes() {
		short := name[strings.LastIndexByte(name, '/')+1:]
		row := ""
		for line := range strings.Lines(string(doc)) {
			if strings.HasPrefix(line, "|") && strings.Contains(strings.Split(line, "|")[1], "`"+short+"`") {
				row = line
			}
		}
		if row == "" || ends == strings.Contains(row, "| nothing") {
			t.Errorf("%s (ends something: %v) has the row %q", name, ends, row)
		}
	}
}

// TestSubjectsOfRealTransmitters: forms in which they name whose sessions end.
func TestSubjectsOfRealTransmitters(t *testing.T) {
	const (
		tokensRevoked = "https://schemas.openid.net/secevent/oauth/event-type/tokens-revoked"
		google        = testIssuer + "/" // ends its name with a slash in events only
	)
	one := func(kind string, subject any) jwt.MapClaims {
		return event(kind, nil, "events", object{kind: object{"subject": subject}})
	}
	for name, c := range map[string]jwt.MapClaims{
		"Google: tokens-revoked": one(tokensRevoked, object{"subject_type": "iss-sub", "iss": google, "sub": "alice"}),
		"jwt_id":                 one(sessionRevoked, object{"format": "jwt_id", "iss": testIssuer, "jti": "token-1"}),
		"aliases": one(sessionRevoked, object{"format": "aliases", "identifiers": []any{
			object{"format": "phone_number", "phone_number": "+1"}, bySub}}),
		"aliases of a user": one(disabled, object{"user": object{"format": "aliases", "identifiers": []any{bySub}}}),
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, func(c *Config) {
				c.Providers = map[string]provider.Settings{
					testIssuer: {EventAudience: []string{receiver}, EventSubjects: []string{testIssuer}},
				}
			})
			wantStatus(t, r.pushed(c), http.StatusAccepted)
			wantStatus(t, r.do("GET", "/v1/check", accessToken(t), "", ""), http.StatusUnauthorized)
			wantStatus(t, r.do("GET", "/v1/check", accessToken(t, "sub", "bob", "sid", "x", "jti", "x"), "", ""), http.StatusOK)
		})
	}
}
