package httpapi_test

import (
	"net/http/httptest"
	"testing"

	"github.com/golang-jwt/jwt/v5"

	"rescind/internal/server/httpapi"
	"rescind/internal/testing/apitest"
	"rescind/token"
)

func TestTokenSchemes(t *testing.T) {
	t.Parallel()
	sign := func(pairs ...any) string {
		raw, _ := jwt.NewWithClaims(jwt.SigningMethodHS256, apitest.Claims(pairs...)).SignedString(apitest.Secret)
		return raw
	}
	send := func(r *apitest.Rig, method, target, authorization string) *httptest.ResponseRecorder {
		req := apitest.NewRequest(t, method, target, "", "")
		req.Header.Set("Authorization", authorization)
		return r.Send(req)
	}
	raw := sign()
	apitest.WantStatus(t, send(apitest.New(t), "GET", "/v1/check", "JWT "+raw), 401)

	for _, logout := range []string{"/v1/session", "/v1/sessions"} {
		r := apitest.New(t, func(c *httpapi.Config) {
			c.ForwardAuth.TokenSchemes, c.AdminScope = token.Schemes{"JWT", "Token"}, "ops"
		})
		apitest.WantStatus(t, send(r, "GET", "/v1/check", "jwt "+raw), 200)
		apitest.WantStatus(t, send(r, "GET", "/v1/check", "Token "+raw), 200)
		apitest.WantStatus(t, send(r, "GET", "/v1/check", "Bearer "+raw), 401)
		apitest.WantStatus(t, send(r, "GET", "/v1/session/events?timeout=1ms", "JWT "+raw), 204)
		scoped := sign("scope", "ops")
		for _, admin := range []string{"Bearer " + apitest.AdminToken, "JWT " + scoped, "Bearer " + scoped} {
			apitest.WantStatus(t, send(r, "GET", "/v1/cluster", admin), 200)
		}

		apitest.WantStatus(t, send(r, "DELETE", logout, "JWT "+raw), 200)
		for _, authorization := range []string{"JWT " + raw, "JWT\t" + raw, "DPoP " + raw} {
			apitest.WantStatus(t, send(r, "GET", "/v1/check?optional=true", authorization), 401)
		}
		apitest.WantStatus(t, send(r, "GET", "/v1/check?optional=true", "Basic YTpi"), 200)
	}
}
