package forwardauth_test

import (
	"net/http"
	"testing"
	"time"

	"rescind"
	"rescind/cluster"
	"rescind/internal/base/problem"
	"rescind/internal/testing/apitest"
)

func TestCheckAskedToBeFresh(t *testing.T) {
	r := apitest.New(t)
	r.Node.State.Staleness = cluster.Staleness{Known: true, Bound: time.Second}
	raw := apitest.AccessToken(t)
	for value, want := range map[string]int{
		"1": 200, "1s": 200, "1.5": 200, "1000ms": 200, "1h": 200, "999ms": 503, "0.5": 503, "1ns": 503,
		"": 400, "0": 400, "0s": 400, "-1s": 400, "x": 400, "1 s": 400, "1,2": 400, "NaN": 400, "Inf": 400, "1e3": 400,
		"9999999h": 400, "9999999999999999999999": 400, ".": 400,
	} {
		rec := r.Ask("/v1/check", raw, "Rescind-Max-Staleness", value)
		switch want {
		case 200:
			apitest.WantStatus(t, rec, 200)
		case 503:
			apitest.WantProblem(t, rec, problem.Stale, "")
		case 400:
			apitest.WantProblem(t, rec, problem.InvalidField, "Rescind-Max-Staleness")
		}
	}
	apitest.WantProblem(t, r.Ask("/v1/check", raw, "Rescind-Max-Staleness", "1h", "Rescind-Max-Staleness", "1h"),
		problem.InvalidField, "Rescind-Max-Staleness")
	apitest.WantOAuthError(t, r.IntrospectWith(raw, "Rescind-Max-Staleness", "0.5"), http.StatusServiceUnavailable,
		"temporarily_unavailable")
	apitest.WantOAuthError(t, r.IntrospectWith(raw, "Rescind-Max-Staleness", "-1"), http.StatusBadRequest,
		"invalid_request")
	apitest.WantStatus(t, r.IntrospectWith(raw, "Rescind-Max-Staleness", "2"), http.StatusOK)

	// It may not loosen, and an unknown staleness meets no bound.
	r.Node.Verdict = rescind.Stale
	apitest.WantProblem(t, r.Ask("/v1/check", raw, "Rescind-Max-Staleness", "1000h"), problem.Stale, "")
	r.Node.Verdict, r.Node.State.Staleness = rescind.Valid, cluster.Staleness{}
	apitest.WantProblem(t, r.Ask("/v1/check", raw, "Rescind-Max-Staleness", "1000h"), problem.Stale, "")
	apitest.WantStatus(t, r.Ask("/v1/check", raw), http.StatusOK)
	for _, value := range []string{"1ns", "x"} {
		r.Node.Verdict = rescind.Revoked
		apitest.WantProblem(t, r.Ask("/v1/check", raw, "Rescind-Max-Staleness", value), problem.Token, "")
	}
}

func TestCheckWithAVersion(t *testing.T) {
	r := apitest.New(t)
	raw := apitest.AccessToken(t)
	apitest.WantStatus(t, r.Ask("/v1/check", raw, "Rescind-Version", "1-1"), http.StatusOK)
	apitest.WantProblem(t, r.Ask("/v1/check", raw, "Rescind-Version", "behind"), problem.Behind, "")
	apitest.WantProblem(t, r.Ask("/v1/check", raw, "Rescind-Version", "busy"), problem.Busy, "")
	for _, value := range []string{"", "x", "1-1,1-1"} {
		apitest.WantProblem(t, r.Ask("/v1/check", raw, "Rescind-Version", value), problem.InvalidField, "Rescind-Version")
	}
	apitest.WantStatus(t, r.IntrospectWith(raw, "Rescind-Version", "1-1"), http.StatusOK)
	apitest.WantOAuthError(t, r.IntrospectWith(raw, "Rescind-Version", "behind"), http.StatusServiceUnavailable,
		"temporarily_unavailable")
	apitest.WantOAuthError(t, r.IntrospectWith(raw, "Rescind-Version", "x"), http.StatusBadRequest, "invalid_request")

	r.Node.Verdict = rescind.Revoked
	for _, value := range []string{"1-1", "behind", "busy", "x", ""} {
		apitest.WantProblem(t, r.Ask("/v1/check", raw, "Rescind-Version", value), problem.Token, "")
		if rec := r.IntrospectWith(raw, "Rescind-Version", value); rec.Body.String() != `{"active":false}`+"\n" {
			t.Errorf("%q: %s", value, rec.Body)
		}
	}
}
