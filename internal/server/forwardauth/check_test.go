package forwardauth_test

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"rescind"
	"rescind/internal/base/problem"
	"rescind/internal/testing/apitest"
)

func TestCheckAcceptsAnyMethodAndPath(t *testing.T) {
	r := apitest.New(t)
	raw := apitest.AccessToken(t)
	for _, method := range []string{"GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS", "PROPFIND"} {
		for _, path := range []string{
			"/v1/check", "/v1/check/", "/v1/check/a/b", "/v1/check//a/../b", "/v1/check/%2e%2e/x?token=y",
		} {
			rec := r.Do(method, path, raw, "", "")
			apitest.WantStatus(t, rec, http.StatusOK)
			if rec.Body.Len() > 0 {
				t.Errorf("%s %s has a body", method, path)
			}
			for name, want := range map[string]string{
				"X-Auth-Issuer": apitest.Issuer, "X-Auth-Subject": "alice", "X-Auth-Session": "session-1",
				"X-Auth-Token-Id": "token-1", "Cache-Control": "no-store",
			} {
				if got := rec.Header().Get(name); got != want {
					t.Errorf("%s %s: %s is %q, want %q", method, path, name, got, want)
				}
			}
		}
	}
}

func TestCheckIsNotAPrefixOfOtherNames(t *testing.T) {
	apitest.WantProblem(t, apitest.New(t).Do("GET", "/v1/checks", apitest.AccessToken(t), "", ""), problem.NotFound, "")
}

type untouchable struct{ t *testing.T }

func (u untouchable) Read([]byte) (int, error) {
	u.t.Error("the body of a check was read")
	return 0, errors.New("untouchable")
}

func TestCheckNeverReadsTheBody(t *testing.T) {
	r := apitest.New(t)
	req := httptest.NewRequest("POST", "/v1/check", untouchable{t})
	req.Header.Set("Authorization", "Bearer "+apitest.AccessToken(t))
	apitest.WantStatus(t, r.Send(req), http.StatusOK)
}

func TestCheckRefusesOddAuthorization(t *testing.T) {
	raw := apitest.AccessToken(t)
	for name, c := range map[string]struct {
		headers   []string
		target    string
		challenge string
	}{
		"none":             {nil, "/v1/check", `Bearer realm="rescind"`},
		"query parameter":  {nil, "/v1/check?access_token=" + raw, `Bearer realm="rescind"`},
		"two headers":      {[]string{"Bearer " + raw, "Bearer " + raw}, "/v1/check", `error="invalid_request"`},
		"basic":            {[]string{"Basic YTpi"}, "/v1/check", "Bearer"},
		"scheme alone":     {[]string{"Bearer"}, "/v1/check", "Bearer"},
		"empty token":      {[]string{"Bearer "}, "/v1/check", "Bearer"},
		"two tokens":       {[]string{"Bearer " + raw + ", Bearer " + raw}, "/v1/check", "Bearer"},
		"trailing text":    {[]string{"Bearer " + raw + " x"}, "/v1/check", "Bearer"},
		"forged signature": {[]string{"Bearer " + raw[:len(raw)-6] + "AAAAAA"}, "/v1/check", `error="invalid_token"`},
		"not a token":      {[]string{"Bearer abc"}, "/v1/check", `error="invalid_token"`},
		"expired": {[]string{"Bearer " + apitest.AccessToken(t, "exp", time.Now().Add(-time.Hour).Unix())},
			"/v1/check", `error="invalid_token"`},
		"the admin's token": {[]string{"Bearer " + apitest.AdminToken}, "/v1/check", `error="invalid_token"`},
	} {
		t.Run(name, func(t *testing.T) {
			r := apitest.New(t)
			req := httptest.NewRequest("GET", c.target, nil)
			req.Header["Authorization"] = c.headers
			rec := r.Send(req)
			apitest.WantStatus(t, rec, http.StatusUnauthorized)
			if got := rec.Header().Get("WWW-Authenticate"); !strings.Contains(got, c.challenge) {
				t.Errorf("WWW-Authenticate %q lacks %q", got, c.challenge)
			}
			if rec.Header().Get("X-Auth-Subject") != "" {
				t.Error("a refused token is identified")
			}
		})
	}
}

func TestCheckSchemeIgnoresCase(t *testing.T) {
	r := apitest.New(t)
	for _, scheme := range []string{"bearer", "BEARER", "bEaReR"} {
		req := httptest.NewRequest("GET", "/v1/check", nil)
		req.Header.Set("Authorization", scheme+" "+apitest.AccessToken(t))
		apitest.WantStatus(t, r.Send(req), http.StatusOK)
	}
}

func TestCheckVerdicts(t *testing.T) {
	for verdict, want := range map[rescind.Verdict]problem.Kind{
		rescind.Stale:   problem.Stale,
		rescind.Unknown: problem.CannotKnow,
		rescind.Revoked: problem.Token,
	} {
		r := apitest.New(t)
		r.Node.Verdict = verdict
		apitest.WantProblem(t, r.Do("GET", "/v1/check", apitest.AccessToken(t), "", ""), want, "")
	}
}

func TestCheckHeadersCarryOddIdentifiers(t *testing.T) {
	r := apitest.New(t)
	rec := r.Do("GET", "/v1/check", apitest.AccessToken(t, "sub", "zoë,\t1"), "", "")
	if got := rec.Header().Get("X-Auth-Subject"); got != "zo%C3%AB%2C%091" {
		t.Errorf("X-Auth-Subject is %q", got)
	}
}

// A header left out lets the client's own one through some proxies.
func TestCheckSendsEmptyHeadersForMissingClaims(t *testing.T) {
	rec := apitest.New(t).Do("GET", "/v1/check", apitest.AccessToken(t, "sid", nil, "jti", nil), "", "")
	apitest.WantStatus(t, rec, http.StatusOK)
	for _, name := range []string{"X-Auth-Session", "X-Auth-Token-Id"} {
		if got := rec.Header().Values(name); len(got) != 1 || got[0] != "" {
			t.Errorf("%s is %q, want one empty value", name, got)
		}
	}
}

// TestCheckAllocations pins what a known token costs beside net/http: the verified token, and the values of the
// identity headers. Requests do not share those, so a middleware may change them.
func TestCheckAllocations(t *testing.T) {
	h, w := apitest.New(t).API.Handler(), &nullWriter{header: make(http.Header)}
	req := httptest.NewRequest("GET", "/v1/check", nil)
	req.Header.Set("Authorization", "Bearer "+apitest.AccessToken(t))
	req.Header.Set("X-Forwarded-Uri", "/orders?page=2")
	got := testing.AllocsPerRun(200, func() {
		clear(w.header)
		h.ServeHTTP(w, req)
	})
	if got > 2 || w.status != http.StatusOK {
		t.Errorf("status %d with %v allocations; at most 2 are allowed", w.status, got)
	}
}

func BenchmarkCheck(b *testing.B) {
	r := apitest.New(b)
	h := r.API.Handler()
	req := httptest.NewRequest("GET", "/v1/check", nil)
	req.Header.Set("Authorization", "Bearer "+apitest.AccessToken(b))
	b.ReportAllocs()
	w := &nullWriter{header: make(http.Header)}
	for b.Loop() {
		clear(w.header)
		h.ServeHTTP(w, req)
	}
	if w.status != http.StatusOK {
		b.Fatal(w.status)
	}
}

func BenchmarkCheckParallel(b *testing.B) {
	r := apitest.New(b)
	h := r.API.Handler()
	raw := apitest.AccessToken(b)
	b.ReportAllocs()
	b.RunParallel(func(pb *testing.PB) {
		req := httptest.NewRequest("GET", "/v1/check", nil)
		req.Header.Set("Authorization", "Bearer "+raw)
		w := &nullWriter{header: make(http.Header)}
		for pb.Next() {
			clear(w.header)
			h.ServeHTTP(w, req)
		}
	})
}

type nullWriter struct {
	header http.Header
	status int
}

func (w *nullWriter) Header() http.Header { return w.header }

func (w *nullWriter) Write(p []byte) (int, error) { return len(p), nil }

func (w *nullWriter) WriteHeader(status int) { w.status = status }

// The backend would see other bytes than the ones that were verified.
func TestCheckDoesNotCleanAToken(t *testing.T) {
	r, raw := apitest.New(t), apitest.AccessToken(t)
	for _, pasted := range []string{`"` + raw + `"`, "\uFEFF" + raw, "Bearer " + raw} {
		if rec := r.Do("GET", "/v1/check", pasted, "", ""); rec.Code == http.StatusOK {
			t.Errorf("%.10q is accepted", pasted)
		}
	}
}
