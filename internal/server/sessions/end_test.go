package sessions_test

import (
	"net/http"
	"testing"
	"time"

	"rescind"
	"rescind/internal/base/problem"
	"rescind/internal/logout"
	"rescind/internal/server/httpapi"
	"rescind/internal/testing/apitest"
)

func TestLogoutOfOneDevice(t *testing.T) {
	r := apitest.New(t)
	raw, other := apitest.AccessToken(t), apitest.AccessToken(t, "sid", "session-2", "jti", "token-2")
	rec := r.Do("DELETE", "/v1/session", raw, "", "")
	apitest.WantStatus(t, rec, http.StatusOK)
	got := apitest.Decode[logout.Receipt](t, rec.Body)
	if got.Scope != "sid" || !got.Confirmed || len(got.Acknowledged) != 2 || got.WindowMS == nil ||
		*got.WindowMS != 2.25 {
		t.Errorf("receipt %+v", got)
	}
	if got.Acknowledged[0] != (logout.Acknowledgement{Node: "b", MS: 1.5}) || len(got.Digest) != 32 ||
		got.ExpiresAt.IsZero() {
		t.Errorf("receipt %+v", got)
	}
	apitest.WantStatus(t, r.Do("GET", "/v1/check", raw, "", ""), http.StatusUnauthorized)
	apitest.WantStatus(t, r.Do("GET", "/v1/check", other, "", ""), http.StatusOK)
	apitest.WantStatus(t, r.Do("DELETE", "/v1/session", raw, "", ""), http.StatusOK)
}

func TestLogoutWithoutSessionEndsTheToken(t *testing.T) {
	r := apitest.New(t)
	raw := apitest.AccessToken(t, "sid", nil)
	rec := r.Do("DELETE", "/v1/session", raw, "", "")
	apitest.WantStatus(t, rec, http.StatusOK)
	if got := apitest.Decode[logout.Receipt](t, rec.Body); got.Scope != "jti" {
		t.Errorf("scope %s, want jti", got.Scope)
	}
	apitest.WantStatus(t, r.Do("GET", "/v1/check", raw, "", ""), http.StatusUnauthorized)
}

func TestLogoutEverywhere(t *testing.T) {
	t.Parallel()
	r := apitest.New(t)
	raw, other, bob := apitest.AccessToken(t), apitest.AccessToken(t, "sid", "session-2", "jti", "token-2"),
		apitest.AccessToken(t, "sub", "bob")
	rec := r.Do("DELETE", "/v1/sessions?ack=majority&timeout=5", raw, "", "")
	apitest.WantStatus(t, rec, http.StatusOK)
	if got := apitest.Decode[logout.Receipt](t, rec.Body); got.Scope != "sub" || got.IssuedBefore == nil {
		t.Errorf("receipt %+v", got)
	}
	apitest.WantStatus(t, r.Do("GET", "/v1/check", other, "", ""), http.StatusUnauthorized)
	apitest.WantStatus(t, r.Do("GET", "/v1/check", bob, "", ""), http.StatusOK)
}

// A token whose issuer's clock runs ahead must not outlive the logout that it
// asked for itself.
func TestLogoutEverywhereCoversATokenFromTheFuture(t *testing.T) {
	r := apitest.New(t)
	raw := apitest.AccessToken(t, "iat", time.Now().Add(20*time.Second).Unix())
	apitest.WantStatus(t, r.Do("GET", "/v1/check", raw, "", ""), http.StatusOK)
	apitest.WantStatus(t, r.Do("DELETE", "/v1/sessions", raw, "", ""), http.StatusOK)
	apitest.WantStatus(t, r.Do("GET", "/v1/check", raw, "", ""), http.StatusUnauthorized)
}

func TestLogoutEverywhereNeedsASubject(t *testing.T) {
	apitest.WantProblem(t, apitest.New(t).Do("DELETE", "/v1/sessions", apitest.AccessToken(t, "sub", nil), "", ""),
		problem.InvalidField, "sub")
}

func TestLogoutRefusesBadTokens(t *testing.T) {
	expired := apitest.AccessToken(t, "sid", nil, "iat", nil, "exp", time.Now().AddDate(0, -2, 0).Unix())
	for _, target := range []string{"/v1/session", "/v1/sessions"} {
		r := apitest.New(t)
		for _, raw := range []string{"", "abc", expired} {
			apitest.WantStatus(t, r.Do("DELETE", target, raw, "", ""), http.StatusUnauthorized)
		}
		if len(r.Node.Calls()) != 0 {
			t.Errorf("%s revoked something", target)
		}
	}
}

func TestLogoutWorksOnAStaleNodeButNotOnAnUnreadyOne(t *testing.T) {
	r := apitest.New(t)
	r.Node.Verdict = rescind.Stale
	apitest.WantStatus(t, r.Do("DELETE", "/v1/session", apitest.AccessToken(t), "", ""), http.StatusOK)
	r.Node.Verdict = rescind.Unknown
	apitest.WantProblem(t, r.Do("DELETE", "/v1/session", apitest.AccessToken(t, "sid", "session-3"), "", ""),
		problem.CannotKnow, "")
}

// TestLogoutOfABrowser: by its cookie, through a proxy, and not at the word of another site.
func TestLogoutOfABrowser(t *testing.T) {
	r := apitest.New(t, func(c *httpapi.Config) { c.ForwardAuth.TokenCookie, c.ForwardAuth.TokenQuery = "tk", "tk" })
	raw := apitest.AccessToken(t)
	apitest.WantStatus(t, r.Do("GET", "/v1/session/events?timeout=1ms&tk="+raw, "", "", ""), 204)
	req := apitest.NewRequest(t, "DELETE", "/v1/session", "", "")
	req.Header = http.Header{"Cookie": {"tk=" + raw}, "Sec-Fetch-Site": {"cross-site"}, "X-Forwarded-For": {"10.0.0.1"}}
	apitest.WantStatus(t, r.Send(req), 403)
	req.Header.Set("Sec-Fetch-Site", "same-origin")
	apitest.WantStatus(t, r.Send(req), 200)
	if wait := r.Node.Calls()[0].Timeout; wait > time.Second {
		t.Errorf("the node waits for %v, and the proxy does not", wait)
	}
}
