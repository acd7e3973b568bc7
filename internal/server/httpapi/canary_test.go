package httpapi_test

import (
	"encoding/base64"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"rescind"
	"rescind/internal/server/httpapi"
	"rescind/internal/testing/apitest"
)

// TestCanary sends a recognisable token, identifiers and admin secret to every
// endpoint, in the right place and in every wrong one, and searches all that
// comes out: logs, bodies, headers, metrics.
func TestCanary(t *testing.T) {
	t.Parallel()
	const admin = "CANARY-admin-secret-0123456789"
	raw := apitest.AccessToken(t, "sub", "CANARY-sub", "sid", "CANARY-sid", "jti", "CANARY-jti", "iat", 1700000000)
	odd := raw[:len(raw)-4] + "AAAA"
	signature := raw[strings.LastIndexByte(raw, '.')+1:][:20]
	payload := strings.Split(raw, ".")[1][:40]
	r := apitest.New(t, func(c *httpapi.Config) {
		c.AdminToken, c.Providers = []byte(admin), apitest.LogoutsFor("api")
	})
	r.API.Drain() // so that streams end
	r.Node.State = apitest.FullStatus()

	var out strings.Builder
	collect := func(rec *httptest.ResponseRecorder) {
		for name, values := range rec.Header() {
			if !strings.HasPrefix(name, "X-Auth-") { // these headers are meant to show claims
				out.WriteString(strings.Join(values, "\n") + "\n")
			}
		}
		out.Write(rec.Body.Bytes())
	}
	for _, verdict := range []rescind.Verdict{rescind.Valid, rescind.Stale, rescind.Unknown, rescind.Revoked} {
		r.Node.Verdict = verdict
		for _, rt := range r.API.Routes() {
			if verdict != rescind.Valid && (rt.Path() == "/metrics" || rt.Path() == "/openapi.json") {
				continue // These large pages check no token, and /metrics is searched again at the end.
			}
			for _, bearer := range []string{"", raw, odd, admin, admin + "x"} {
				if (rt.Path() == "/oauth2/introspect" || rt.Path() == "/v1/explain") && bearer == admin {
					continue // their purpose is to show the claims, and their own tests cover them
				}
				for _, query := range []string{"?ack=" + admin, "?" + url.QueryEscape(raw) + "=1", "?timeout=" + raw} {
					collect(r.Do(methodOf(rt), rt.Path()+query, bearer, "CANARY/"+admin, raw))
				}
				for _, body := range canaryBodies(raw, odd, admin) {
					collect(r.Do(methodOf(rt), rt.Path(), bearer, mediaTypeOf(body), body))
				}
			}
			collect(r.Do("CANARY-METHOD", rt.Path(), raw, "", ""))
			collect(r.Do("GET", rt.Path()+"/CANARY-path/"+raw, raw, "", ""))
		}
	}
	collect(r.Do("POST", apitest.ConsumePath, admin, "application/json", `{"mode":"strict","token":"`+odd+`"}`))
	r.Node.Verdict = rescind.Valid
	r.Node.Forget()
	young := apitest.AccessToken(t, "sub", "CANARY-sub", "sid", "CANARY-sid", "jti", "CANARY-jti")
	use := `{"mode":"strict","token":"` + young + `"}`
	apitest.WantStatus(t, r.Do("POST", apitest.ConsumePath, admin, "application/json", use),
		200) // its answer is meant to show it
	collect(r.Do("POST", apitest.ConsumePath, admin, "application/json", use))
	signatures := []string{signature, young[strings.LastIndexByte(young, '.')+1:][:20]}
	collect(r.Do("GET", "/metrics", "", "", ""))
	for name, text := range map[string]string{"log": r.Log.String(), "answers": out.String()} {
		for _, secret := range append(signatures, "CANARY", payload,
			base64.RawURLEncoding.EncodeToString([]byte("CANARY-jti"))) {
			if i := strings.Index(text, secret); i >= 0 {
				t.Errorf("%s tells %q: ...%s...", name, secret, text[max(0, i-200):min(len(text), i+80)])
			}
		}
	}
	if !strings.Contains(r.Log.String(), `"msg":"revoked"`) {
		t.Error("nothing was revoked, so that the audit trail was not searched")
	}
}

func canaryBodies(raw, odd, admin string) []string {
	return []string{
		`{"token":"` + raw + `"}`, `{"token":"` + odd + `"}`, `{"` + raw + `":1}`, `{"` + admin + `":1,"` + admin + `":1}`,
		`{"scope":"` + raw + `"}`,
		`{"scope":"sub","id":"CANARY-sub"}`, `{"scope":"jti","id":"CANARY-jti","expires_at":"` + raw + `"}`,
		`{"scope":"sid","id":"CANARY-sid","iss":"` + raw + `"}`, `{"token":"` + raw, `{"token":` + raw + `}`,
		"token=" + raw, "token=" + odd, "token=" + raw + "&client_id=CANARY", "token=" + raw + "&token=" + raw,
		"token=%zz" + admin, raw,
		"logout_token=" + raw, "logout_token=" + odd, "token=" + raw + "&client_id=" + admin + "&client_secret=" + raw,
	}
}

func methodOf(rt httpapi.Route) string {
	if rt.Method() == httpapi.AnyMethod {
		return "POST"
	}
	return rt.Method()
}

func mediaTypeOf(body string) string {
	if strings.HasPrefix(body, "{") {
		return "application/json"
	}
	return "application/x-www-form-urlencoded"
}
