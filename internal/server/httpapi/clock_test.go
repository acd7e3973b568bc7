package httpapi_test

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"rescind"
	"rescind/internal/server/httpapi"
	"rescind/internal/server/provider"
	"rescind/internal/testing/apitest"
	"rescind/token"
)

// contradicted is a node whose peers say that its clock is wrong.
type contradicted struct{ *apitest.FakeNode }

func (contradicted) KnowsTime() bool { return false }

func (n contradicted) Check(t rescind.Token) rescind.Verdict {
	if v := n.FakeNode.Check(t); v == rescind.Revoked {
		return v
	}
	return rescind.Unknown
}

// TestNoInterfaceRefusesByAClockInDoubt: every interface that judges a token answers 503
// to one whose times this machine's clock refuses, while the node is loading or its
// clock is contradicted; and otherwise as ever, so that the test would fail if it
// asked nothing.
func TestNoInterfaceRefusesByAClockInDoubt(t *testing.T) {
	now := time.Now()
	times := map[string][]any{
		"expired":         {"iat", now.Add(-48 * time.Hour).Unix(), "exp", now.Add(-24 * time.Hour).Unix()},
		"of the future":   {"iat", now.Add(24 * time.Hour).Unix(), "exp", now.Add(25 * time.Hour).Unix()},
		"not yet valid":   {"nbf", now.Add(24 * time.Hour).Unix(), "exp", now.Add(25 * time.Hour).Unix()},
		"living too long": {"iat", nil, "exp", now.Add(300 * 24 * time.Hour).Unix()},
	}
	ask := map[string]func(r *apitest.Rig, raw []any) *httptest.ResponseRecorder{
		"check": func(r *apitest.Rig, c []any) *httptest.ResponseRecorder {
			return r.Do("GET", "/v1/check", apitest.AccessToken(r.T, c...), "", "")
		},
		"introspection": func(r *apitest.Rig, c []any) *httptest.ResponseRecorder {
			return r.Form("/oauth2/introspect", apitest.AdminToken,
				url.Values{"token": {apitest.AccessToken(r.T, c...)}}.Encode())
		},
		"log out": func(r *apitest.Rig, c []any) *httptest.ResponseRecorder {
			return r.Do("DELETE", "/v1/session", apitest.AccessToken(r.T, c...), "", "")
		},
		"log out everywhere": func(r *apitest.Rig, c []any) *httptest.ResponseRecorder {
			return r.Do("DELETE", "/v1/sessions", apitest.AccessToken(r.T, c...), "", "")
		},
		"consume": func(r *apitest.Rig, c []any) *httptest.ResponseRecorder {
			return r.Post(apitest.ConsumePath, `{"token":"`+apitest.AccessToken(r.T, c...)+`","mode":"available"}`)
		},
		"back-channel logout": func(r *apitest.Rig, c []any) *httptest.ResponseRecorder {
			return r.Form("/v1/backchannel-logout", "", "logout_token="+
				apitest.Sign(r.T, "logout+jwt", apitest.LogoutClaims(c...)))
		},
		"a security event": func(r *apitest.Rig, c []any) *httptest.ResponseRecorder {
			return r.Push(apitest.Sign(r.T, token.TypeEvent,
				apitest.Event(apitest.SessionRevoked, apitest.BySession, append(c, "exp", nil)...)))
		},
	}
	for state, change := range map[string]func(*httpapi.Config){
		"loading": func(c *httpapi.Config) { c.Node.(*apitest.FakeNode).Verdict = rescind.Unknown },
		"contradicted": func(c *httpapi.Config) {
			c.Verifier = apitest.NewVerifier(t,
				contradicted{c.Node.(*apitest.FakeNode)})
		},
		"sure": func(*httpapi.Config) {},
	} {
		r := apitest.New(t, func(c *httpapi.Config) {
			c.Providers = map[string]provider.Settings{
				apitest.Issuer: {EventAudience: []string{apitest.EventAudience},
					LogoutAudience: []string{apitest.RelyingParty}},
			}
			change(c)
		})
		for what, claims := range times {
			for endpoint, f := range ask {
				if endpoint == "a security event" && (what == "expired" || what == "living too long") {
					continue // it has no exp
				}
				if endpoint == "log out" && what == "expired" && state == "sure" {
					continue // it ends its session
				}
				if strings.HasPrefix(endpoint, "log out") && state == "sure" &&
					(what == "of the future" || what == "not yet valid") {
					continue // it would pass later, so its logout is not refused for good
				}
				rec := f(r.For(t), claims)
				inactive := rec.Code == http.StatusOK && strings.Contains(rec.Body.String(), `"active":false`)
				switch refused := rec.Code == http.StatusUnauthorized || rec.Code == http.StatusBadRequest || inactive; {
				case state == "sure" && !refused:
					t.Errorf("%s, a token %s, a clock that is relied upon: %d %s", endpoint, what, rec.Code, rec.Body)
				case state != "sure" && rec.Code != http.StatusServiceUnavailable:
					t.Errorf("%s, a token %s, the node is %s: %d %s", endpoint, what, state, rec.Code, rec.Body)
				}
			}
		}
		revoked := apitest.AccessToken(t, times["expired"]...)
		r.Node.RevokeForEver(rescind.Key{Scope: rescind.ScopeSub, Issuer: apitest.Issuer, ID: "alice"})
		if rec := r.Do("GET", "/v1/check", revoked, "", ""); rec.Code != http.StatusUnauthorized {
			t.Errorf("a token that is known to be revoked, the node is %s: %d", state, rec.Code)
		}
	}
}
