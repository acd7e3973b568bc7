package httpapi_test

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"rescind"
	"rescind/cluster"
	"rescind/internal/base/problem"
	"rescind/internal/server/httpapi"
	"rescind/internal/testing/apitest"
)

func TestUnknownPaths(t *testing.T) {
	r := apitest.New(t)
	for _, path := range []string{
		"/nothing", "/v1", "/v1/", "/v1/session/", "/v1//session", "/V1/check", "/healthz/", "/metrics/x",
	} {
		apitest.WantProblem(t, r.Do("GET", path, apitest.AdminToken, "", ""), problem.NotFound, "")
	}
}

// takes reports whether some route at path takes method.
func takes(routes []httpapi.Route, path, method string) bool {
	return slices.ContainsFunc(routes, func(rt httpapi.Route) bool { return rt.Path() == path && rt.Allows(method) })
}

func TestWrongMethods(t *testing.T) {
	r := apitest.New(t)
	all := r.API.Routes()
	for _, rt := range all {
		if rt.Method() == httpapi.AnyMethod {
			continue
		}
		for _, method := range []string{"GET", "HEAD", "POST", "PUT", "DELETE", "OPTIONS", "TRACE", "get"} {
			if takes(all, rt.Path(), method) {
				continue
			}
			rec := r.Do(method, rt.Path(), apitest.AdminToken, "application/json", "{}")
			apitest.WantProblem(t, rec, problem.Method, "")
			if got := rec.Header().Get("Allow"); !strings.Contains(got, rt.Method()) {
				t.Errorf("%s %s: Allow is %q", method, rt.Path(), got)
			}
		}
	}
}

func TestReadiness(t *testing.T) {
	r := apitest.New(t)
	apitest.WantStatus(t, r.Do("GET", "/healthz", "", "", ""), http.StatusOK)
	apitest.WantStatus(t, r.Do("HEAD", "/readyz", "", "", ""), http.StatusOK)
	rec := r.Do("GET", "/readyz", "", "", "")
	apitest.WantStatus(t, rec, http.StatusOK)
	if got := rec.Body.String(); got != `{"ready":true,"reasons":[],"staleness_ms":0}`+"\n" {
		t.Error(got)
	}
	r.Node.State.Ready = false
	r.Node.State.Reasons = []cluster.Reason{{Text: "loading"}}
	r.Node.State.Staleness = cluster.Staleness{}
	rec = r.Do("GET", "/readyz", "", "", "")
	apitest.WantStatus(t, rec, http.StatusServiceUnavailable)
	if got := rec.Body.String(); got != `{"ready":false,"reasons":["loading"],"staleness_ms":null}`+"\n" {
		t.Error(got)
	}
	apitest.WantStatus(t, r.Do("GET", "/healthz", "", "", ""), http.StatusOK)
}

func TestFreshReadinessFailsWhileChecksAreRefused(t *testing.T) {
	r := apitest.New(t)
	for _, staleness := range []cluster.Staleness{{Known: true}, {Known: true, Bound: time.Hour}, {}} {
		r.Node.State.Staleness = staleness
		r.Node.Verdict = rescind.Valid // With an old bound, the database is down for every replica.
		apitest.WantStatus(t, r.Do("GET", "/readyz/fresh", "", "", ""), http.StatusOK)

		r.Node.Verdict = rescind.Stale
		apitest.WantStatus(t, r.Do("GET", "/readyz/fresh", "", "", ""), http.StatusServiceUnavailable)
		apitest.WantStatus(t, r.Do("GET", "/readyz", "", "", ""), http.StatusOK)
	}
}

func TestFreshReadinessOfANodeThatServesStale(t *testing.T) {
	r := apitest.New(t)
	r.Node.State.ServesStale = true
	for staleness, want := range map[cluster.Staleness]int{
		{Known: true, Bound: 10 * time.Second}: http.StatusOK,
		{Known: true, Bound: 11 * time.Second}: http.StatusServiceUnavailable,
		{}:                                     http.StatusServiceUnavailable,
	} {
		r.Node.State.Staleness = staleness
		apitest.WantStatus(t, r.Do("GET", "/readyz/fresh", "", "", ""), want)
		apitest.WantStatus(t, r.Do("GET", "/readyz", "", "", ""), http.StatusOK)
	}
	r.Node.State.Staleness = cluster.Staleness{Known: true}
	r.API.Drain()
	apitest.WantStatus(t, r.Do("GET", "/readyz/fresh", "", "", ""), http.StatusServiceUnavailable)
}

func TestDrain(t *testing.T) {
	r := apitest.New(t)
	r.API.Drain()
	rec := r.Do("GET", "/readyz", "", "", "")
	apitest.WantStatus(t, rec, http.StatusServiceUnavailable)
	if got := apitest.Decode[httpapi.Readiness](t, rec.Body); got.Ready || got.Reasons[0] != "draining" {
		t.Errorf("%+v", got)
	}
	rec = r.Do("GET", "/v1/check", apitest.AccessToken(t), "", "")
	apitest.WantStatus(t, rec, http.StatusOK)
	if rec.Header().Get("Connection") != "close" {
		t.Error("a client that keeps its connection stays with a node that ends")
	}
	apitest.WantStatus(t, r.Do("DELETE", "/v1/session", apitest.AccessToken(t), "", ""), http.StatusOK)
}

func TestIndexTellsWhatIsOff(t *testing.T) {
	r := apitest.New(t, func(c *httpapi.Config) { c.AdminToken = nil })
	r.Node.State.Ready, r.Node.State.Reasons = false, []cluster.Reason{{Text: "<b>loading</b>"}}
	rec := r.Do("GET", "/", "", "", "")
	body := rec.Body.String()
	for _, want := range []string{
		"v0.0.0-test", "not ready: <b>loading</b>", "/v1/check", "off: no admin token", "off: no public keys",
	} {
		if !strings.Contains(body, want) {
			t.Errorf("the index lacks %q:\n%s", want, body)
		}
	}
	if got := rec.Header().Get("Content-Type"); got != "text/plain; charset=utf-8" {
		t.Errorf("Content-Type %q", got)
	}
	if body := apitest.New(t).Do("GET", "/", "", "", "").Body.String(); strings.Contains(body, "off: no admin") {
		t.Error(body)
	}
}

func TestJWKS(t *testing.T) {
	apitest.WantProblem(t, apitest.New(t).Do("GET", "/.well-known/jwks.json", "", "", ""), problem.NotFound, "")
	r := apitest.New(t, func(c *httpapi.Config) {
		c.JWKS = func() ([]byte, error) { return []byte(`{"keys":[]}`), nil }
	})
	rec := r.Do("GET", "/.well-known/jwks.json", "", "", "")
	apitest.WantStatus(t, rec, http.StatusOK)
	if rec.Body.String() != `{"keys":[]}`+"\n" || rec.Header().Get("Cache-Control") != "public, max-age=60" ||
		rec.Header().Get("Content-Type") != "application/jwk-set+json" {
		t.Errorf("%s %v", rec.Body, rec.Header())
	}
}

func TestJWKSThatFails(t *testing.T) {
	r := apitest.New(t, func(c *httpapi.Config) {
		c.JWKS = func() ([]byte, error) {
			return nil,
				errors.New("no keys yet")
		}
	})
	apitest.WantProblem(t, r.Do("GET", "/.well-known/jwks.json", "", "", ""), problem.Unexpected, "")
	if !strings.Contains(r.Log.String(), "no keys yet") {
		t.Error("the log does not say why")
	}
}

func TestPanicsTellNothing(t *testing.T) {
	for value, inLog := range map[any]string{"canary": "withheld", errors.New("canary"): "withheld"} {
		r := apitest.New(t, func(c *httpapi.Config) {
			c.JWKS = func() ([]byte, error) { panic(value) }
		})
		apitest.WantProblem(t, r.Do("GET", "/.well-known/jwks.json", "", "", ""), problem.Unexpected, "")
		if log := r.Log.String(); strings.Contains(log, "canary") || !strings.Contains(log, inLog) ||
			!strings.Contains(log, "TestPanicsTellNothing") {
			t.Error(log)
		}
	}
}

func TestAbortedHandlersStayAborted(t *testing.T) {
	r := apitest.New(t, func(c *httpapi.Config) {
		c.JWKS = func() ([]byte, error) { panic(http.ErrAbortHandler) }
	})
	defer func() {
		if recover() != http.ErrAbortHandler {
			t.Error("the abort was swallowed")
		}
	}()
	r.API.Handler().ServeHTTP(httptest.NewRecorder(), httptest.NewRequest("GET", "/.well-known/jwks.json", nil))
}
