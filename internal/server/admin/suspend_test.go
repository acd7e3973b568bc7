package admin_test

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rescind"
	"rescind/internal/base/problem"
	"rescind/internal/logout"
	"rescind/internal/testing/apitest"
	"rescind/token"
)

// wantRefusal checks that raw is refused for the given reason.
func wantRefusal(r *apitest.Rig, raw, reason string) {
	r.T.Helper()
	rec := r.Do("GET", "/v1/check", raw, "", "")
	apitest.WantStatus(r.T, rec, http.StatusUnauthorized)
	if got := apitest.Decode[problem.Body](r.T, rec.Body).Reason; got != reason {
		r.T.Errorf("the token is refused as %q, want %q", got, reason)
	}
}

func TestSuspendAndReinstate(t *testing.T) {
	synctest.Test(t, suspendAndReinstate)
}

func suspendAndReinstate(t *testing.T) {
	r, _ := apitest.NewSuspensionRig(t)
	before := apitest.AccessToken(t)
	apitest.WantStatus(t, r.Do("POST", apitest.SuspendAlice, before, "", ""), http.StatusUnauthorized)
	r.WantCheck(before, http.StatusOK)

	until := time.Now().Add(time.Hour).Truncate(time.Second).UTC()
	rec := r.Post(apitest.SuspendAlice, `{"until":"`+until.Format(time.RFC3339)+`","reason":"chargeback"}`)
	apitest.WantStatus(t, rec, http.StatusCreated)
	if got := apitest.Decode[logout.Receipt](t, rec.Body); got.Until == nil || !got.Until.Equal(until) ||
		got.Warnings != nil {
		t.Errorf("receipt %+v", got)
	}
	ahead := apitest.AccessToken(t, "iat", time.Now().Unix()+10) // from an issuer whose clock is ahead
	wantRefusal(r, before, "suspended")
	wantRefusal(r, ahead, "suspended")
	r.WantCheck(apitest.AccessToken(t, "sub", "bob"), http.StatusOK)
	explained := r.Post("/v1/explain", `{"token":"`+ahead+`"}`).Body.String()
	if !strings.Contains(explained, `"suspended_until":"`+until.Format(time.RFC3339)) {
		t.Errorf("the explanation lacks the suspension: %s", explained)
	}

	apitest.WantStatus(t, r.Do("POST", apitest.ReinstateAlice, apitest.AdminToken, "", ""), http.StatusCreated)
	wantRefusal(r, before, "revoked")
	wantRefusal(r, ahead, "revoked")
	r.WantCheck(apitest.AccessToken(t, "iat", time.Now().Unix()+12), http.StatusOK)
	for _, want := range []string{`"msg":"suspended"`, `"reason":"chargeback"`, `"until":"`, `"msg":"reinstated"`} {
		if log := r.Log.String(); !strings.Contains(log, want) || strings.Contains(log, "alice") {
			t.Errorf("the audit log lacks %s, or names the subject: %s", want, log)
		}
	}
}

func TestSuspensionRequestsAreChecked(t *testing.T) {
	t.Parallel()
	r, _ := apitest.NewSuspensionRig(t)
	for _, c := range []struct{ path, body, field string }{
		{apitest.SuspendAlice, `{"until":"2001-01-01T00:00:00Z"}`, "until"},
		{apitest.SuspendAlice, `{"until":"2100-01-01T00:00:00Z"}`, "until"},
		{apitest.SuspendAlice, `{"iss":""}`, "iss"},
		{apitest.SuspendAlice, `{"reason":"` + strings.Repeat("x", 513) + `"}`, "reason"},
		{apitest.SuspendAlice + "?ack=most", `{}`, "ack"},
		{"/v1/subjects/a%00b/suspend", `{}`, "sub"},
		{apitest.ReinstateAlice, `{"until":"2030-01-01T00:00:00Z"}`, "until"},
	} {
		apitest.WantProblem(t, r.Post(c.path, c.body), problem.InvalidField, c.field)
	}
	r.WantCheck(apitest.AccessToken(t), http.StatusOK)
	got := apitest.Decode[logout.Receipt](t, r.Post(apitest.ReinstateAlice, `{}`).Body)
	if len(got.Warnings) != 1 || !strings.Contains(got.Warnings[0], "was not suspended") {
		t.Errorf("warnings %q", got.Warnings)
	}
	r.WantCheck(apitest.AccessToken(t), http.StatusOK)
	apitest.WantStatus(t, apitest.New(t).Post(apitest.SuspendAlice, `{}`),
		http.StatusNotImplemented) // a node of an embedder's own
}

func TestDecisionsReachASuspensionFromBeforeAnAlias(t *testing.T) {
	t.Parallel()
	until := time.Now().Add(time.Hour).Truncate(time.Second).UTC()
	for _, c := range []struct {
		alias, path, body string
		want              time.Time
	}{
		{apitest.Issuer, apitest.ReinstateAlice, `{"iss":"new"}`, time.Time{}},
		{apitest.Issuer, apitest.ReinstateAlice, `{"iss":"` + apitest.Issuer + `"}`, time.Time{}},
		{"https://app.test/*", apitest.ReinstateAlice, `{"iss":"https://app.test/login"}`, time.Time{}},
		{apitest.Issuer, apitest.SuspendAlice, `{"iss":"new","until":"` + until.Format(time.RFC3339) + `"}`, until},
	} {
		r, node := apitest.NewSuspensionRig(t)
		old := strings.Replace(c.alias, "*", "login", 1)
		if _, err := node.Suspend(t.Context(), rescind.Suspension{Issuer: old, Subject: "alice"}, 0); err != nil {
			t.Fatal(err)
		}
		during := apitest.AccessToken(t, "iss", old)
		if err := r.Config.Verifier.SetIssuers([]token.TrustedIssuer{{
			Issuer: "new", IssuerAliases: []string{c.alias}, Algorithms: []string{"HS256"}, HS256Secret: apitest.Secret,
		}}); err != nil {
			t.Fatal(err)
		}
		wantRefusal(r, during, "suspended")

		rec := r.Post(c.path, c.body)
		if apitest.WantStatus(t, rec, http.StatusCreated); strings.Contains(rec.Body.String(), "not suspended") {
			t.Errorf("%+v: %s", c, rec.Body)
		}
		if _, suspended := node.SuspendedUntil(old, "alice"); suspended {
			t.Errorf("%+v: the subject stays suspended under the alias", c)
		}
		if got, _ := node.SuspendedUntil("new", "alice"); !got.Equal(c.want) {
			t.Errorf("%+v: suspended until %v", c, got)
		}
		r.WantCheck(during, http.StatusUnauthorized)
	}
}
