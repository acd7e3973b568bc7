package httpapi_test

import (
	"bufio"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"rescind"
	"rescind/internal/server/httpapi"
	"rescind/internal/testing/apitest"
)

// FuzzRequest sends any request that net/http accepts, with arbitrary headers, queries, cookies and bodies but no valid
// credentials. Nothing is revoked, nothing meant for operators is revealed, and no answer is unexpected.
func FuzzRequest(f *testing.F) {
	r := apitest.NewTransmittingRig(f, func(c *httpapi.Config) {
		c.Clients = []httpapi.Client{{ID: "app"},
			{ID: "secret", SecretHash: apitest.SecretHash(f, "right"), Introspect: true}}
	})
	forged := apitest.AccessToken(f)[:40] + "x" + apitest.AccessToken(f)[41:]
	for _, rt := range r.API.Routes() {
		method := rt.Method()
		if method == httpapi.AnyMethod {
			method = http.MethodPost
		}
		for _, headers := range []string{
			"",
			"Authorization: Bearer " + forged +
				"\r\nX-Forwarded-For: 1.2.3.4, ::1, \xff\r\nRescind-Version: 1.2.3\r\nRescind-Max-Staleness: 1s\r\n",
			"Authorization: Basic c2VjcmV0Ondyb25n\r\nContent-Type: application/x-www-form-urlencoded\r\nContent-Length: 7\r\n",
			"Authorization: Bearer a\r\nAuthorization: Bearer b\r\nContent-Type: application/json\r\nContent-Length: 2\r\n",
			"Cookie: rescind=x; rescind=y\r\nAccept: text/html\r\nOrigin: null\r\nSec-Fetch-Site: " +
				"cross-site\r\nLast-Event-ID: 1\r\n",
			"Traceparent: 00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01\r\nContent-Encoding: " +
				"gzip\r\nTransfer-Encoding: chunked\r\n",
		} {
			body := "token=a"
			f.Add(method + " " + rt.Path() + "?require_aud=x&ack=all&timeout=1s&after=1 HTTP/1.1\r\nHost: h\r\n" +
				headers + "\r\n" + body)
		}
	}
	f.Add("POST /v1/backchannel-logout HTTP/1.1\r\nHost: h\r\nContent-Type: " +
		"application/x-www-form-urlencoded\r\nContent-Length: 18\r\n\r\nlogout_token=a.b.c")
	f.Add("POST /v1/security-events HTTP/1.1\r\nHost: h\r\nContent-Type: application/secevent+jwt\r\nContent-Length: " +
		"5\r\n\r\na.b.c")
	f.Add("POST /dashboard/login HTTP/1.1\r\nHost: h\r\nContent-Type: " +
		"application/x-www-form-urlencoded\r\nContent-Length: 7\r\n\r\ntoken=a")
	f.Add("POST /oauth2/revoke HTTP/1.1\r\nHost: h\r\nContent-Type: " +
		"application/x-www-form-urlencoded\r\nContent-Length: 19\r\n\r\ntoken=a&client_id=b")
	handler := r.API.Handler()
	f.Fuzz(func(t *testing.T, raw string) {
		req, err := http.ReadRequest(bufio.NewReader(strings.NewReader(raw)))
		if err != nil {
			return
		}
		r := r.For(t)
		req.RemoteAddr = "192.0.2.1:1234"
		rec := httptest.NewRecorder()
		handler.ServeHTTP(rec, req)
		if rec.Code == http.StatusInternalServerError || rec.Code < 200 || rec.Code > 599 {
			t.Fatalf("%q: %d %s", raw, rec.Code, rec.Body)
		}
		if got := rec.Header().Get("X-Content-Type-Options"); got != "nosniff" {
			t.Fatalf("%q: X-Content-Type-Options is %q", raw, got)
		}
		for name, values := range rec.Header() {
			if strings.ContainsAny(name+strings.Join(values, ""), "\r\n\x00") {
				t.Fatalf("%q: header %q: %q", raw, name, values)
			}
		}
		if calls := r.Node.Calls(); len(calls) != 0 {
			t.Fatalf("%q: revoked %+v", raw, calls)
		}
		path := req.URL.Path
		for _, rt := range r.API.Routes() {
			if rt.Path() == path && rt.IsAdminOnly() && rt.Path() != httpapi.DashboardPath &&
				rec.Code < http.StatusBadRequest {
				t.Fatalf("%q: %d %s", raw, rec.Code, rec.Body)
			}
		}
	})
}

// FuzzForms asserts that an unauthenticated client's form revokes only what its token allows, which is a logout.
func FuzzForms(f *testing.F) {
	good := apitest.AccessToken(f)
	for _, seed := range []string{
		"token=" + good, "token=" + good + "&client_id=app", "token=" + good + "&client_id=other",
		"token=a&token=b", "%", "logout_token=" + good, "token=" + good + "&token_type_hint=refresh_token",
	} {
		f.Add(seed)
	}
	r := apitest.New(f, func(c *httpapi.Config) { c.Providers = apitest.LogoutsFor(apitest.RelyingParty) })
	f.Fuzz(func(t *testing.T, body string) {
		r := r.For(t)
		for _, target := range []string{"/oauth2/revoke", "/v1/backchannel-logout"} {
			if rec := r.Form(target, "", body); rec.Code == http.StatusInternalServerError ||
				rec.Code == http.StatusServiceUnavailable {
				t.Fatalf("%s %q: %d %s", target, body, rec.Code, rec.Body)
			}
		}
		for _, c := range r.Node.Calls() {
			apitest.CheckRevocation(t, c.Rev)
			if c.Rev.Scope != rescind.ScopeJTI || c.Rev.ID != "token-1" ||
				c.Rev.ExpiresAt.After(time.Now().Add(2*time.Hour)) {
				t.Fatalf("%q revoked %+v", body, c.Rev)
			}
		}
	})
}
