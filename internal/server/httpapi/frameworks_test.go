package httpapi_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/internal/base/problem"
	"rescind/internal/server/admin"
	"rescind/internal/server/forwardauth"
	"rescind/internal/testing/apitest"
	"rescind/token"
)

const refreshRoute = "/v1/check?require_type=refresh"

func TestCheckRequireType(t *testing.T) {
	r := apitest.New(t)
	access, refresh := apitest.AccessToken(t), apitest.Sign(t, "JWT", apitest.Claims("token_type", "refresh"))
	for _, c := range []struct {
		target, original    string
		ofAccess, ofRefresh int
	}{
		{"/v1/check", "", 200, 401},
		{"/v1/check?require_type=access", "", 200, 401},
		{refreshRoute, "/auth/refresh", 401, 200},
		{refreshRoute + "&uri=/auth/refresh", "", 401, 200},
		{refreshRoute + "&require_scope=admin", "", 401, 403},
		{"/v1/check?require_type=Refresh", "", 400, 401},
		{refreshRoute + "&require_type=access", "", 400, 401},
		// A client cannot make its refresh token pass by adding the parameter to its own request.
		{"/v1/check/orders?require_type=refresh", "", 200, 401},
		{"/v1/check?uri=/orders&require_type=refresh", "", 200, 401},
		{refreshRoute, "/orders?require_type=refresh", 400, 401},
	} {
		for raw, want := range map[string]int{access: c.ofAccess, refresh: c.ofRefresh} {
			req := httptest.NewRequest(http.MethodGet, c.target, nil)
			req.Header.Set("Authorization", "Bearer "+raw)
			if c.original != "" {
				req.Header.Set("X-Forwarded-Uri", c.original)
			}
			if got := r.Send(req).Code; got != want {
				t.Errorf("%+v, access token %v: %d; want %d", c, raw == access, got, want)
			}
		}
	}
	if terms, err := forwardauth.TermsIn(map[string]string{"require_type": "refresh"}); err != nil || !terms.Refresh {
		t.Errorf("Envoy's context extension: %+v, %v", terms, err)
	}
}

func TestEveryLogoutCoversTheRefreshWindow(t *testing.T) {
	t.Parallel()
	const window = 14 * 24 * time.Hour
	exp := time.Now().Add(-time.Hour).Truncate(time.Second)
	raw := apitest.Sign(t, "JWT", jwt.MapClaims{
		"iss": "https://app.test/api/refresh", "sub": 7, "prv": "user", "jti": "j", "exp": exp.Unix(),
		"iat": exp.Add(-time.Hour).Unix(),
	})
	revocation := func(body string) func(*apitest.Rig) *httptest.ResponseRecorder {
		return func(r *apitest.Rig) *httptest.ResponseRecorder { return r.Post("/v1/revocations", body) }
	}
	for name, logOut := range map[string]func(*apitest.Rig) *httptest.ResponseRecorder{
		"session": func(r *apitest.Rig) *httptest.ResponseRecorder { return r.Do("DELETE", "/v1/session", raw, "", "") },
		"everywhere": func(r *apitest.Rig) *httptest.ResponseRecorder {
			return r.Do("DELETE", "/v1/sessions", raw, "",
				"")
		},
		"RFC 7009": func(r *apitest.Rig) *httptest.ResponseRecorder { return r.Form("/oauth2/revoke", "", "token="+raw) },
		"token":    revocation(fmt.Sprintf(`{"token":%q}`, raw)),
		"jti":      revocation(fmt.Sprintf(`{"scope":"jti","id":"j","expires_at":%d}`, exp.Unix())),
		"alias":    revocation(`{"scope":"sub","id":"user:7","iss":"https://app.test/api/login"}`),
	} {
		t.Run(name, func(t *testing.T) {
			r := apitest.NewFrameworkRig(t, func(i *token.TrustedIssuer) {
				i.IssuerAliases, i.RefreshWindow = []string{"https://app.test/*"}, window
				i.LenientClaims, i.SubjectPrefixClaim = true, "prv"
			})
			wantReason(t, r.Do("GET", "/v1/check", raw, "", ""), "expired")
			rec := r.Do("GET", refreshRoute, raw, "", "")
			if apitest.WantStatus(t, rec, 200); rec.Header().Get("X-Auth-Subject") != "user:7" {
				t.Errorf("the subject is %q", rec.Header().Get("X-Auth-Subject"))
			}
			if rec := logOut(r); rec.Code/100 != 2 || strings.Contains(rec.Body.String(), "warnings") {
				t.Fatalf("%d: %s", rec.Code, rec.Body)
			}
			wantReason(t, r.Do("GET", refreshRoute, raw, "", ""), "revoked")
			for _, f := range r.Config.Verifier.Report().Explain(raw).Findings {
				if f.Covers && f.Record.ExpiresAt.Time().Before(exp.Add(window)) {
					t.Errorf("the revocation ends at %v, within the window", f.Record.ExpiresAt.Time())
				}
			}
		})
	}
}

func TestAUseCoversTheRefreshWindow(t *testing.T) {
	const window = 14 * 24 * time.Hour
	r := apitest.NewFrameworkRig(t, func(i *token.TrustedIssuer) { i.RefreshWindow = window })
	exp := time.Now().Add(time.Minute).Truncate(time.Second)
	raw := apitest.AccessToken(t, "exp", exp.Unix())
	apitest.WantStatus(t, r.Do("POST", "/v1/tokens/consume", raw, "application/json", `{"mode":"available"}`), 200)
	wantReason(t, r.Do("GET", refreshRoute, raw, "", ""), "revoked")
	if use := r.Config.Verifier.Report().Explain(raw).Findings[0].Record; use.ExpiresAt.Time().Before(exp.Add(window)) {
		t.Errorf("the use is forgotten at %v, within the window", use.ExpiresAt.Time())
	}
}

func TestMisdatedTokensAreAFinding(t *testing.T) {
	r := apitest.NewFrameworkRig(t, func(i *token.TrustedIssuer) { i.AccessLifetime = time.Minute })
	r.Do("GET", "/v1/check", apitest.AccessToken(t, "iat", nil), "", "")
	body := r.Do("GET", "/v1/cluster", apitest.AdminToken, "", "").Body.String()
	if !strings.Contains(body, "issuer-tokens-misdated") {
		t.Errorf("no finding in %s", body)
	}
}

func wantReason(t *testing.T, rec *httptest.ResponseRecorder, reason string) {
	t.Helper()
	if got := apitest.Decode[problem.Body](t, rec.Body); got.Type != problem.Token.Type() || got.Reason != reason {
		t.Errorf("%+v; want the reason %q", got, reason)
	}
}

func TestOnlyExplanationsQuoteTokenAndSettings(t *testing.T) {
	r := apitest.New(t)
	raw := apitest.AccessToken(t, "sub", 4711)
	rec := r.Do("GET", "/v1/check", raw, "", "")
	if body := rec.Body.String(); !strings.Contains(body, "sub") || strings.Contains(body, "4711") {
		t.Errorf("the client is told %s", body)
	}
	wantReason(t, rec, "")
	e := apitest.Decode[admin.Explanation](t, r.Post("/v1/explain", fmt.Sprintf(`{"token":%q}`, raw)).Body)
	if e.Claim != "sub" || e.Found != "4711" || !strings.Contains(e.Advice, "lenient-claims") {
		t.Errorf("%+v", e)
	}
}
