package oauth_test

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rescind"
	"rescind/internal/base/problem"
	"rescind/internal/server/httpapi"
	"rescind/internal/testing/apitest"
	"rescind/token"
)

func TestWhatRevokingATokenEnds(t *testing.T) {
	expired := time.Now().Add(-time.Hour).Unix()
	link := apitest.Sign(t, token.TypeOneTime, apitest.Claims())
	entrances := map[string]func(*apitest.Rig, string) *httptest.ResponseRecorder{
		"oauth": func(r *apitest.Rig, raw string) *httptest.ResponseRecorder {
			return r.Form("/oauth2/revoke", "", "token="+raw)
		},
		"admin": func(r *apitest.Rig, raw string) *httptest.ResponseRecorder {
			return r.Post("/v1/revocations", `{"token":"`+raw+`"}`)
		},
		"dashboard": func(r *apitest.Rig, raw string) *httptest.ResponseRecorder {
			return r.RevokeByForm(r.SignIn(apitest.AdminToken), url.Values{"scope": {"jti"}, "token": {raw}, "ack": {"all"}})
		},
		"session": func(r *apitest.Rig, raw string) *httptest.ResponseRecorder {
			return r.Do("DELETE", "/v1/session", raw, "", "")
		},
	}
	for name, c := range map[string]struct {
		raw       string
		entrances string
		ends      rescind.Scope
	}{
		"access token":          {apitest.AccessToken(t), "oauth admin dashboard", rescind.ScopeJTI},
		"expired access token":  {apitest.AccessToken(t, "exp", expired), "oauth session", rescind.ScopeSID},
		"refresh token":         {apitest.RefreshToken(t), "oauth admin dashboard", rescind.ScopeSID},
		"expired refresh token": {apitest.RefreshToken(t, "exp", expired), "oauth admin dashboard", rescind.ScopeSID},
		"one-time token":        {link, "oauth admin dashboard", rescind.ScopeJTI},
	} {
		for entrance := range strings.FieldsSeq(c.entrances) {
			r := apitest.New(t)
			rec := entrances[entrance](r, c.raw)
			if calls := r.Node.Calls(); rec.Code >= 300 || len(calls) != 1 || calls[0].Rev.Scope != c.ends {
				t.Errorf("%s at %s: status %d, revoked %+v", name, entrance, rec.Code, calls)
			}
		}
	}
}

func TestOAuthRevokeRefusesATokenThatWouldOutliveItsRevocation(t *testing.T) {
	raw := apitest.AccessToken(t, "iat", nil, "exp", time.Now().Add(token.DefaultMaxLifetime+time.Hour).Unix())
	rec := apitest.New(t).Form("/oauth2/revoke", "", "token="+raw)
	if rec.Code != http.StatusBadRequest || !strings.Contains(rec.Body.String(), "tokens.max-lifetime") {
		t.Errorf("status %d: %s", rec.Code, rec.Body)
	}
}

func TestOAuthRevokeAccessToken(t *testing.T) {
	for _, hint := range []string{
		"", "&token_type_hint=access_token", "&token_type_hint=refresh_token", "&token_type_hint=nonsense",
	} {
		r := apitest.New(t)
		raw, sibling := apitest.AccessToken(t), apitest.AccessToken(t, "jti", "token-2")
		rec := r.Form("/oauth2/revoke", "", "token="+raw+hint)
		apitest.WantStatus(t, rec, http.StatusOK)
		if rec.Body.Len() != 0 || rec.Header().Get("Cache-Control") != "no-store" ||
			rec.Header().Get("Pragma") != "no-cache" {
			t.Errorf("%s %v", rec.Body, rec.Header())
		}
		apitest.WantStatus(t, r.Do("GET", "/v1/check", raw, "", ""), http.StatusUnauthorized)
		apitest.WantStatus(t, r.Do("GET", "/v1/check", sibling, "", ""), http.StatusOK)
		apitest.WantStatus(t, r.Form("/oauth2/revoke", "", "token="+raw), http.StatusOK)
	}
}

func TestOAuthRevokeRefreshTokenEndsTheSession(t *testing.T) {
	r := apitest.New(t)
	apitest.WantStatus(t, r.Form("/oauth2/revoke", "",
		"token="+apitest.RefreshToken(t, "jti", "refresh-1")+"&token_type_hint=access_token"), http.StatusOK)
	apitest.WantStatus(t, r.Do("GET", "/v1/check", apitest.AccessToken(t), "", ""), http.StatusUnauthorized)
	apitest.WantStatus(t, r.Do("GET", "/v1/check", apitest.AccessToken(t, "sid", "session-2"), "", ""), http.StatusOK)
}

func TestOAuthRevokeIsSilentAboutTokensItCannotRevoke(t *testing.T) {
	raw := apitest.AccessToken(t)
	r := apitest.New(t)
	for _, token := range []string{
		"x", raw[:len(raw)-6] + "AAAAAA", apitest.AccessToken(t, "sid", nil, "exp", time.Now().Add(-time.Hour).Unix()),
		apitest.AccessToken(t, "iss", "https://other.example"), strings.Repeat("a.", 9000),
	} {
		rec := r.Form("/oauth2/revoke", "", url.Values{"token": {token}}.Encode())
		apitest.WantStatus(t, rec, http.StatusOK)
		if rec.Body.Len() != 0 {
			t.Errorf("body %s", rec.Body)
		}
	}
	if len(r.Node.Calls()) != 0 {
		t.Error("something was revoked")
	}
}

// A verifier elsewhere may still accept a token that has just expired here.
func TestOAuthRevokeTakesATokenWithinTheLeeway(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := apitest.New(t)
		apitest.WantStatus(t, r.Form("/oauth2/revoke", "", "token="+
			apitest.AccessToken(t, "exp", time.Now().Add(-20*time.Second).Unix())),
			http.StatusOK)
		if len(r.Node.Calls()) != 1 {
			t.Error("nothing was revoked")
		}
	})
}

// A 200 would promise that the token never works; it would in an hour.
func TestOAuthRevokeDoesNotPromiseForTokensThatAreNotValidYet(t *testing.T) {
	r := apitest.New(t)
	raw := apitest.AccessToken(t, "nbf", time.Now().Add(time.Hour).Unix(), "exp", time.Now().Add(2*time.Hour).Unix())
	apitest.WantOAuthError(t, r.Form("/oauth2/revoke", "", "token="+raw), http.StatusServiceUnavailable,
		"temporarily_unavailable")
}

func TestOAuthRevokeOfAnotherClientIsRefused(t *testing.T) {
	r := apitest.New(t)
	apitest.WantOAuthError(t, r.Form("/oauth2/revoke", "", "client_id=thief&token="+apitest.AccessToken(t)),
		http.StatusBadRequest,
		"invalid_grant")
	apitest.WantStatus(t, r.Form("/oauth2/revoke", "", "client_id=app&token="+apitest.AccessToken(t)), http.StatusOK)
	if len(r.Node.Calls()) != 1 {
		t.Error("the wrong number was revoked")
	}
}

func TestOAuthRevokeIgnoresTheURL(t *testing.T) {
	r := apitest.New(t)
	apitest.WantOAuthError(t, r.Form("/oauth2/revoke?token="+apitest.AccessToken(t), "", "token_type_hint=access_token"),
		http.StatusBadRequest, "invalid_request")
}

func TestOAuthBadForms(t *testing.T) {
	r := apitest.New(t)
	for _, target := range []string{"/oauth2/revoke", "/oauth2/introspect"} {
		for _, body := range []string{
			"", "token=", "token_type_hint=x", "token=a&token=b", "token=a&client_id=x&client_id=y", "token=%zz",
			"token=%ff", ";", "token=a;b",
		} {
			apitest.WantOAuthError(t, r.Form(target, apitest.AdminToken, body), http.StatusBadRequest, "invalid_request")
		}
		apitest.WantProblem(t, r.Do("GET", target, apitest.AdminToken, "", ""), problem.Method, "")
	}
}

func TestOAuthRevokeIsUnavailableWhereItCannotBeKept(t *testing.T) {
	r := apitest.New(t)
	r.Node.Err = rescind.ErrFull
	rec := r.Form("/oauth2/revoke", "", "token="+apitest.AccessToken(t))
	apitest.WantOAuthError(t, rec, http.StatusServiceUnavailable, "temporarily_unavailable")
}

func TestOAuthRevokeUnconfirmedMustBeRepeated(t *testing.T) {
	r := apitest.New(t, func(c *httpapi.Config) { c.AckTimeout = 10 * time.Millisecond })
	r.Node.Hang = true
	apitest.WantStatus(t, r.Form("/oauth2/revoke", "", "token="+apitest.AccessToken(t)), http.StatusServiceUnavailable)
	apitest.WantStatus(t, r.Do("GET", "/v1/check", apitest.AccessToken(t), "", ""), http.StatusUnauthorized)
}

// A token that is meant for another audience is accepted elsewhere: 200 must mean
// that it is revoked there.
func TestOAuthRevokeTakesATokenOfAnotherAudience(t *testing.T) {
	r := apitest.New(t)
	billing := apitest.AccessToken(t, "aud", "billing")
	apitest.WantStatus(t, r.Do("GET", "/v1/check", billing, "", ""), http.StatusUnauthorized)
	apitest.WantStatus(t, r.Form("/oauth2/revoke", "", "token="+billing), http.StatusOK)
	apitest.WantStatus(t, r.Post("/v1/revocations", `{"token":"`+
		apitest.AccessToken(t, "aud", "billing", "jti", "token-2")+`"}`),
		http.StatusCreated)
	for _, jti := range []string{"token-1", "token-2"} { // as the other audience's verifier would see it
		apitest.WantStatus(t, r.Do("GET", "/v1/check", apitest.AccessToken(t, "jti", jti), "", ""), http.StatusUnauthorized)
	}
}

func TestOAuthRevokeOfAPastedToken(t *testing.T) {
	raw := apitest.AccessToken(t)
	for _, pasted := range []string{
		raw + "\n", " " + raw, "\uFEFF" + raw, `"` + raw + `"`, "Bearer " + raw, "authorization: bearer " + raw + "\r\n",
		raw[:64] + "\r\n" + raw[64:],
	} {
		r := apitest.New(t)
		apitest.WantStatus(t, r.Form("/oauth2/revoke", "", url.Values{"token": {pasted}}.Encode()), http.StatusOK)
		apitest.WantStatus(t, r.Do("GET", "/v1/check", raw, "", ""), http.StatusUnauthorized)
	}
	r := apitest.New(t)
	for _, pasted := range []string{
		raw + ",", raw + "=", raw[1:], raw[:len(raw)-3], raw[:64] + " " + raw[64:], raw + "\n" + raw, "JWT " + raw,
		"b'" + raw + "'", `{"access_token":"` + raw + `"}`,
	} {
		rec := r.Form("/oauth2/revoke", "", url.Values{"token": {pasted}}.Encode())
		apitest.WantOAuthError(t, rec, http.StatusBadRequest, "invalid_request")
	}
}
