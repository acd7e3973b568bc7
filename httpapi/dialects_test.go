package httpapi

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/golang-jwt/jwt/v5"

	"rescind/httpapi/wire"
	"rescind/internal/problem"
	"rescind/token"
)

func TestTokenSchemes(t *testing.T) {
	sign := func(pairs ...any) string {
		raw, _ := jwt.NewWithClaims(jwt.SigningMethodHS256, claims(pairs...)).SignedString(testKey)
		return raw
	}
	send := func(r *rig, method, target, authorization string) *httptest.ResponseRecorder {
		req := newReq(t, method, target, "", "")
		req.Header.Set("Authorization", authorization)
		return r.send(req)
	}
	raw := sign()
	wantStatus(t, send(newRig(t), "GET", "/v1/check", "JWT "+raw), 401)

	for _, logout := range []string{"/v1/session", "/v1/sessions"} {
		r := newRig(t, func(c *Config) { c.ForwardAuth.TokenSchemes, c.AdminScope = token.Schemes{"JWT", "Token"}, "ops" })
		wantStatus(t, send(r, "GET", "/v1/check", "jwt "+raw), 200)
		wantStatus(t, send(r, "GET", "/v1/check", "Token "+raw), 200)
		wantStatus(t, send(r, "GET", "/v1/check", "Bearer "+raw), 401)
		wantStatus(t, send(r, "GET", "/v1/session/events?timeout=1ms", "JWT "+raw), 204)
		scoped := sign("scope", "ops")
		for _, admin := range []string{"Bearer " + testAdmin, "JWT " + scoped, "Bearer " + scoped} {
			wantStatus(t, send(r, "GET", "/v1/cluster", admin), 200)
		}

		wantStatus(t, send(r, "DELETE", logout, "JWT "+raw), 200)
		for _, authorization := range []string{"JWT " + raw, "JWT\t" + raw, "DPoP " + raw} {
			wantStatus(t, send(r, "GET", "/v1/check?optional=true", authorization), 401)
		}
		wantStatus(t, send(r, "GET", "/v1/check?optional=true", "Basic YTpi"), 200)
	}
}

func TestCharsets(t *testing.T) {
	const form = "application/x-www-form-urlencoded; charset="
	for _, charset := range []string{"ISO-8859-1", `"iso-8859-1"`, "US-ASCII", "Utf-8"} {
		r, raw := newRig(t), accessToken(t)
		wantStatus(t, r.do("POST", "/oauth2/revoke", testAdmin, form+charset, "token="+raw), 200)
		wantStatus(t, r.ask("/v1/check", raw), 401)
		wantStatus(t, r.do("POST", "/v1/revocations", testAdmin, "application/json; charset="+charset,
			`{"scope":"jti","id":"x"}`), 201)
	}
	wantProblem(t, newRig(t).do("POST", "/v1/revocations", testAdmin, "application/json; charset=ISO-8859-1",
		`{"scope":"sub","id":"rené"}`), problem.MediaType, "")

	for _, c := range []struct{ charset, value, want string }{
		{"ISO-8859-1", "ren%E9", "rené"},
		{"ISO-8859-1", "ren\xe9", "rené"},
		{"UTF-8", "ren%C3%A9", "rené"},
		{"US-ASCII", "ren%E9", ""},
		{"UTF-16", "x", ""},
	} {
		req := httptest.NewRequest(http.MethodPost, "/", strings.NewReader("v="+c.value))
		req.Header.Set("Content-Type", form+c.charset)
		got, err := wire.ReadForm(httptest.NewRecorder(), req)
		if got.Get("v") != c.want || c.want == "" && problem.Of(err) != problem.MediaType {
			t.Errorf("%q in %s is %q, error %v", c.value, c.charset, got.Get("v"), err)
		}
	}
}
