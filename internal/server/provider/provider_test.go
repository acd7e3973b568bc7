package provider_test

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/internal/server/httpapi"
	"rescind/internal/server/provider"
	"rescind/internal/testing/apitest"
)

// TestLogoutsOfRealProviders: each logs out a user in the way in which a provider does, and
// then nothing of the user's may work that the provider means to end.
func TestLogoutsOfRealProviders(t *testing.T) {
	now := time.Now()
	event := "events"
	tokenOf := func(pairs ...any) func(t *testing.T) string {
		return func(t *testing.T) string { return apitest.AccessToken(t, pairs...) }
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
			seen: without, logout: apitest.LogoutClaims("exp", nil), gone: []func(*testing.T) string{without},
		},
		"the same, before any token was seen": {
			logout: apitest.LogoutClaims("exp", nil), gone: []func(*testing.T) string{without},
		},
		"Keycloak: one device": {
			seen: another, logout: apitest.LogoutClaims(), gone: []func(*testing.T) string{withSession},
			goOn: []func(*testing.T) string{another},
		},
		"Keycloak: log out all sessions names one of them (keycloak#22914)": {
			ends: provider.EndsSubject, seen: withSession, logout: apitest.LogoutClaims(),
			gone: []func(*testing.T) string{withSession, another},
		},
		"the same, by both": {
			ends: provider.EndsBoth, seen: withSession, logout: apitest.LogoutClaims("sid", "session-2"),
			gone: []func(*testing.T) string{withSession, another, tokenOf("sub", "bob", "sid", "session-2")},
		},
		"the session alone, as configured": {
			ends: provider.EndsSession, seen: without, logout: apitest.LogoutClaims(),
			gone: []func(*testing.T) string{withSession}, goOn: []func(*testing.T) string{another},
		},
		"subject is configured, and only a session named": {
			ends: provider.EndsSubject, seen: withSession, logout: apitest.LogoutClaims("sub", nil),
			gone: []func(*testing.T) string{withSession}, goOn: []func(*testing.T) string{another},
		},
		"a clock that is 25 s ahead": {
			seen: withSession, logout: apitest.LogoutClaims("iat", now.Add(25*time.Second).Unix(), "exp", nil),
			gone: []func(*testing.T) string{withSession},
		},
		"a clock that is 15 s ahead, also in access tokens": {
			seen:   tokenOf("sid", nil, "iat", now.Add(15*time.Second).Unix()),
			logout: apitest.LogoutClaims("sid", nil, "iat", now.Add(16*time.Second).Unix()),
			gone:   []func(*testing.T) string{tokenOf("sid", nil, "iat", now.Add(15*time.Second).Unix())},
		},
	} {
		t.Run(name, func(t *testing.T) {
			if _, ok := c.logout[event]; !ok {
				t.Fatal("not a logout token")
			}
			r := apitest.New(t, func(cfg *httpapi.Config) {
				cfg.Providers = map[string]provider.Settings{
					apitest.Issuer: {LogoutAudience: []string{apitest.RelyingParty}, LogoutEnds: c.ends},
				}
			})
			if c.seen != nil {
				r.Do("GET", "/v1/check", c.seen(t), "", "")
			}
			if got := r.Logout(apitest.Sign(t, "JWT", c.logout)); got != http.StatusOK {
				t.Fatalf("the logout token is answered by %d: %s", got, r.Log)
			}
			for i, raw := range c.gone {
				apitest.WantStatus(t, r.Do("GET", "/v1/check", raw(t), "", ""), http.StatusUnauthorized)
				if !strings.Contains(r.Do("GET", "/v1/check", raw(t), "", "").Body.String(), "revoked") {
					t.Errorf("token %d is refused, but not as revoked", i)
				}
			}
			for _, raw := range c.goOn {
				apitest.WantStatus(t, r.Do("GET", "/v1/check", raw(t), "", ""), http.StatusOK)
			}
		})
	}
}

// TestMessagesThatComeToNothingAreReported: in the log, at a bounded rate; by a metric; and as a
// finding, until one is applied.
func TestMessagesThatComeToNothingAreReported(t *testing.T) {
	refused := func(r *apitest.Rig) {
		r.Logout(apitest.Sign(t, "logout+jwt", apitest.LogoutClaims("aud", "another-client")))
	}
	forged := func(r *apitest.Rig) {
		raw := apitest.Sign(t, "logout+jwt", apitest.LogoutClaims())
		r.Logout(raw[:len(raw)-6] + "AAAAAA")
	}
	empty := func(r *apitest.Rig) {
		r.Do("GET", "/v1/check", apitest.AccessToken(t, "sid", nil), "", "")
		r.Logout(apitest.Sign(t, "logout+jwt", apitest.LogoutClaims("sub", nil, "jti", rand.Text())))
	}
	for name, c := range map[string]struct {
		send            func(*apitest.Rig)
		finding, result string
	}{
		"meant for another client": {refused, "issuer-messages-refused", "refused"},
		"forged":                   {forged, "issuer-messages-unsigned", "refused"},
		"names what no token has":  {empty, "issuer-messages-empty", "empty"},
		"an event for another receiver": {func(r *apitest.Rig) {
			r.Pushed(apitest.Event(apitest.AccountDisabled,
				apitest.BySub, "aud", "other"))
		},
			"issuer-messages-refused", "refused"},
		"a stream that was disabled": {func(r *apitest.Rig) {
			const updated = "https://schemas.openid.net/secevent/ssf/event-type/stream-updated"
			apitest.WantStatus(t, r.Pushed(apitest.Event(updated, apitest.BySub, "events",
				apitest.Object{updated: apitest.Object{"status": "disabled"}})),
				http.StatusAccepted)
		}, "issuer-events-stopped", "ignored"},
	} {
		t.Run(name, func(t *testing.T) {
			r := apitest.New(t, func(c *httpapi.Config) {
				c.Providers = map[string]provider.Settings{
					apitest.Issuer: {LogoutAudience: []string{apitest.RelyingParty},
						EventAudience: []string{apitest.EventAudience}},
				}
			})
			for range 20 {
				c.send(r)
			}
			if n := strings.Count(r.Log.String(), "identity provider"); n == 0 || n > 5 {
				t.Errorf("%d lines in the log:\n%s", n, r.Log)
			}
			if page := r.Do("GET", "/metrics", "", "", "").Body.String(); !strings.Contains(page,
				fmt.Sprintf("result=%q} 20", c.result)) {
				t.Error("not counted")
			}
			if got := r.Findings(); !strings.Contains(got, c.finding) {
				t.Errorf("findings: %s", got)
			}
			const enabled = "https://schemas.openid.net/secevent/ssf/event-type/stream-updated"
			r.Pushed(apitest.Event(enabled, apitest.BySub, "events",
				apitest.Object{enabled: apitest.Object{"status": "enabled"}, apitest.AccountDisabled: apitest.Object{}}))
			r.Logout(apitest.Sign(t, "logout+jwt", apitest.LogoutClaims("jti", "good")))
			if got := r.Findings(); strings.Contains(got, "issuer-messages") || strings.Contains(got, "issuer-events") {
				t.Errorf("findings once messages are applied: %s", got)
			}
		})
	}
}

// TestEventTypesAreDocumented, and what each of them ends.
func TestEventTypesAreDocumented(t *testing.T) {
	doc, err := os.ReadFile("../../../docs/server/security-events.md")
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
		google        = apitest.Issuer + "/" // ends its name with a slash in events only
	)
	one := func(kind string, subject any) jwt.MapClaims {
		return apitest.Event(kind, nil, "events", apitest.Object{kind: apitest.Object{"subject": subject}})
	}
	for name, c := range map[string]jwt.MapClaims{
		"Google: tokens-revoked": one(tokensRevoked,
			apitest.Object{"subject_type": "iss-sub", "iss": google, "sub": "alice"}),
		"jwt_id": one(apitest.SessionRevoked,
			apitest.Object{"format": "jwt_id", "iss": apitest.Issuer, "jti": "token-1"}),
		"aliases": one(apitest.SessionRevoked, apitest.Object{"format": "aliases", "identifiers": []any{
			apitest.Object{"format": "phone_number", "phone_number": "+1"}, apitest.BySub}}),
		"aliases of a user": one(apitest.AccountDisabled,
			apitest.Object{"user": apitest.Object{"format": "aliases", "identifiers": []any{apitest.BySub}}}),
	} {
		t.Run(name, func(t *testing.T) {
			r := apitest.New(t, func(c *httpapi.Config) {
				c.Providers = map[string]provider.Settings{
					apitest.Issuer: {EventAudience: []string{apitest.EventAudience}, EventSubjects: []string{apitest.Issuer}},
				}
			})
			apitest.WantStatus(t, r.Pushed(c), http.StatusAccepted)
			apitest.WantStatus(t, r.Do("GET", "/v1/check", apitest.AccessToken(t), "", ""), http.StatusUnauthorized)
			apitest.WantStatus(t, r.Do("GET", "/v1/check", apitest.AccessToken(t, "sub", "bob", "sid", "x", "jti", "x"), "",
				""), http.StatusOK)
		})
	}
}
