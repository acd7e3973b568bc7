package httpapi_test

import (
	"net/http/httptest"
	"strings"
	"testing"

	"rescind/internal/server/httpapi"
	"rescind/internal/server/statuslist"
	"rescind/internal/testing/apitest"
)

const page = "https://app.example"

// TestOtherOrigins: pages of the origins that are named may log their users out and read
// refusals; others, and endpoints for administrators, are as if there were no setting.
func TestOtherOrigins(t *testing.T) {
	r := apitest.New(t, func(c *httpapi.Config) { c.Origins = []string{page} })
	from := func(origin, method, path string, more ...string) *httptest.ResponseRecorder {
		req := apitest.NewRequest(t, method, path, "", "")
		req.Header.Set("Origin", origin)
		for i := 0; i < len(more); i += 2 {
			req.Header.Set(more[i], more[i+1])
		}
		return r.Send(req)
	}
	preflight := []string{"Access-Control-Request-Method", "DELETE"}
	for name, c := range map[string]struct {
		rec    *httptest.ResponseRecorder
		status int
		shared bool
	}{
		"preflight":              {from(page, "OPTIONS", "/v1/session", preflight...), 204, true},
		"logout without a token": {from(page, "DELETE", "/v1/session"), 401, true},
		"check":                  {from(page, "GET", "/v1/check"), 401, true},
		"check of a preflight":   {from(page, "OPTIONS", "/v1/check/x", preflight...), 401, true},
		"OPTIONS, not of a page": {from(page, "OPTIONS", "/v1/session"), 405, true},
		"preflight of another":   {from("https://evil.example", "OPTIONS", "/v1/session", preflight...), 405, false},
		"another's check":        {from("https://evil.example", "GET", "/v1/check"), 401, false},
		"no origin":              {from("null", "GET", "/v1/check"), 401, false},
		"an administrator's":     {from(page, "OPTIONS", "/v1/revocations", preflight...), 405, false},
		"an administrator's view": {from(page, "GET", "/v1/cluster", "Authorization", "Bearer "+apitest.AdminToken), 200,
			false},
	} {
		if c.rec.Code != c.status {
			t.Errorf("%s: status %d, want %d", name, c.rec.Code, c.status)
		}
		want := ""
		if c.shared {
			want = page
		}
		if got := c.rec.Header().Get("Access-Control-Allow-Origin"); got != want {
			t.Errorf("%s: Access-Control-Allow-Origin is %q, want %q", name, got, want)
		}
		methods := c.rec.Header().Get("Access-Control-Allow-Methods")
		if strings.Contains(methods, "DELETE") != (c.status == 204) {
			t.Errorf("%s: Access-Control-Allow-Methods is %q", name, methods)
		}
	}
}

// TestCachedAnswersFitEveryPage: what caches may keep is the same for all origins.
func TestCachedAnswersFitEveryPage(t *testing.T) {
	r, _ := apitest.NewStatusListRig(t, apitest.NewFakeNode(), apitest.BaseURL)
	cfg := r.Config
	cfg.Origins = []string{page}
	if err := r.API.Reconfigure(cfg); err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{"/.well-known/jwks.json", statuslist.Prefix + "idp"} {
		for _, origin := range []string{"", page} {
			req := apitest.NewRequest(t, "GET", path, "", "")
			req.Header.Set("Origin", origin)
			rec := r.Send(req)
			apitest.WantStatus(t, rec, 200)
			if got := rec.Header().Get("Access-Control-Allow-Origin"); got != "*" {
				t.Errorf("%s for %q may be read by %q", path, origin, got)
			}
		}
	}
}
