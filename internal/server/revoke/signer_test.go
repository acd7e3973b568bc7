package revoke_test

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"testing"

	"rescind"
	"rescind/internal/testing/apitest"
	"rescind/token"
)

// A token that is signed by a revoked key, or by a key of a permanently revoked issuer, logs nobody out at any
// interface that accepts a token for a logout.
func TestARevokedSignerRevokesNothing(t *testing.T) {
	accessToken := func(t *testing.T) string { return apitest.AccessToken(t) }
	refreshToken := func(t *testing.T) string { return apitest.RefreshToken(t) }
	for name, c := range map[string]struct {
		forge  func(*testing.T) string
		send   func(r *apitest.Rig, cookie, raw string) *httptest.ResponseRecorder
		status int
	}{
		"oauth, access": {accessToken, func(r *apitest.Rig, _, raw string) *httptest.ResponseRecorder {
			return r.Form("/oauth2/revoke", "", "token="+raw)
		}, http.StatusOK},
		"oauth, refresh": {refreshToken, func(r *apitest.Rig, _, raw string) *httptest.ResponseRecorder {
			return r.Form("/oauth2/revoke", "", "token="+raw)
		}, http.StatusOK},
		"session": {accessToken, func(r *apitest.Rig, _, raw string) *httptest.ResponseRecorder {
			return r.Do("DELETE", "/v1/session", raw, "", "")
		}, http.StatusUnauthorized},
		"sessions": {accessToken, func(r *apitest.Rig, _, raw string) *httptest.ResponseRecorder {
			return r.Do("DELETE", "/v1/sessions", raw, "", "")
		}, http.StatusUnauthorized},
		"an operator who was sent it": {accessToken, func(r *apitest.Rig, _, raw string) *httptest.ResponseRecorder {
			return r.Post("/v1/revocations", `{"token":"`+raw+`"}`)
		}, http.StatusBadRequest},
		"the same in bulk": {accessToken, func(r *apitest.Rig, _, raw string) *httptest.ResponseRecorder {
			return r.Do("POST", "/v1/revocations/bulk", apitest.AdminToken, "application/x-ndjson", `{"token":"`+raw+`"}`)
		}, http.StatusOK},
		"the dashboard": {accessToken, func(r *apitest.Rig, cookie, raw string) *httptest.ResponseRecorder {
			return r.Page("POST", "/dashboard/revoke", cookie, url.Values{"scope": {"sub"}, "token": {raw}})
		}, http.StatusUnprocessableEntity},
		"back-channel logout": {func(t *testing.T) string {
			return apitest.Sign(t, token.TypeLogout,
				apitest.LogoutClaims())
		},
			func(r *apitest.Rig, _, raw string) *httptest.ResponseRecorder {
				return r.Form("/v1/backchannel-logout", "", "logout_token="+raw)
			}, http.StatusBadRequest},
	} {
		t.Run(name, func(t *testing.T) {
			r := apitest.NewLogoutRig(t)
			cookie, raw := r.SignIn(apitest.AdminToken), c.forge(t)
			r.Node.RevokeForEver(rescind.Key{Scope: rescind.ScopeIss, Issuer: apitest.Issuer, ID: apitest.Issuer})
			for _, verdict := range []rescind.Verdict{rescind.Valid, rescind.Stale} { // of other tokens
				r.Node.Verdict = verdict
				rec := c.send(r, cookie, raw)
				if len(r.Node.Calls()) != 0 {
					t.Fatalf("%v: %d revocations (%d %s)", verdict, len(r.Node.Calls()), rec.Code, rec.Body)
				}
				apitest.WantStatus(t, rec, c.status)
			}
		})
	}
}
