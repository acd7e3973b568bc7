package httpapi

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"rescind"
	"rescind/httpapi/oauth"
	"rescind/httpapi/provider"
	"rescind/httpapi/revoke"
	"rescind/token"
)

func providerRig(t *testing.T) *rig {
	return newRig(t, func(c *Config) {
		c.AckTimeout = 5 * time.Millisecond
		c.Providers = map[string]provider.Settings{
			testIssuer: {EventAudience: []string{receiver}, LogoutAudience: []string{relyingParty}},
		}
	})
}

// providerMessage is a message that logs alice out everywhere, and the status of its success.
type providerMessage struct {
	success int
	send    func(r *rig, issued time.Time) *httptest.ResponseRecorder
}

var providerMessages = map[string]providerMessage{
	"back-channel logout": {http.StatusOK, func(r *rig, issued time.Time) *httptest.ResponseRecorder {
		raw := sign(r.t, token.TypeLogout, logoutClaimsOf("iat", issued.Unix()))
		return r.form("/v1/backchannel-logout", "", "logout_token="+raw)
	}},
	"global revocation": {http.StatusNoContent, func(r *rig, issued time.Time) *httptest.ResponseRecorder {
		return r.universalLogout(revocationType, logoutClaimsOf("iat", issued.Unix(), "sub", relyingParty,
			"aud", "https://api.example"+oauth.GlobalRevocationPath, "events", nil), aliceByIssuer)
	}},
	"pushed event": {http.StatusAccepted, func(r *rig, issued time.Time) *httptest.ResponseRecorder {
		return r.pushed(event(disabled, bySub, "iat", issued.Unix()))
	}},
}

func (r *rig) wantCheck(raw string, status int) {
	r.t.Helper()
	wantStatus(r.t, r.do("GET", "/v1/check", raw, "", ""), status)
}

func TestProviderCanRetryUntilItsLogoutIsConfirmed(t *testing.T) {
	for name, m := range providerMessages {
		t.Run(name, func(t *testing.T) {
			r, issued := providerRig(t), time.Now()
			r.node.hang = true
			for range 2 {
				wantStatus(t, m.send(r, issued), http.StatusServiceUnavailable)
			}
			r.wantCheck(accessToken(t, "sid", "another"), http.StatusUnauthorized)
			r.node.hang = false
			wantStatus(t, m.send(r, issued), m.success)
		})
	}
}

func TestProviderLogsOutByItsOwnClock(t *testing.T) {
	for name, m := range providerMessages {
		t.Run(name, func(t *testing.T) {
			r, issued := providerRig(t), time.Now().Add(20*time.Second)
			wantStatus(t, m.send(r, issued), m.success)
			r.wantCheck(accessToken(t, "sid", "older", "iat", issued.Unix()), http.StatusUnauthorized)
			r.wantCheck(accessToken(t, "sid", "newer", "iat", issued.Unix()+2), http.StatusOK)
			wantStatus(t, m.send(providerRig(t), issued.Add(38*time.Second)), http.StatusServiceUnavailable)
		})
	}
}

func TestProviderLogsOutAfterAllItsUsersWereLoggedOut(t *testing.T) {
	for name, m := range providerMessages {
		t.Run(name, func(t *testing.T) {
			r := providerRig(t)
			wantStatus(t, r.post("/v1/revocations", `{"scope":"iss"}`), http.StatusCreated)
			wantStatus(t, m.send(r, time.Now()), m.success)
		})
	}
}

func TestWhatRevokingATokenEnds(t *testing.T) {
	expired := time.Now().Add(-time.Hour).Unix()
	link := sign(t, token.TypeOneTime, claims())
	entrances := map[string]func(*rig, string) *httptest.ResponseRecorder{
		"oauth": func(r *rig, raw string) *httptest.ResponseRecorder {
			return r.form("/oauth2/revoke", "", "token="+raw)
		},
		"admin": func(r *rig, raw string) *httptest.ResponseRecorder {
			return r.post("/v1/revocations", `{"token":"`+raw+`"}`)
		},
		"dashboard": func(r *rig, raw string) *httptest.ResponseRecorder {
			return r.revokeByForm(r.signIn(testAdmin), url.Values{"scope": {"jti"}, "token": {raw}, "ack": {"all"}})
		},
		"session": func(r *rig, raw string) *httptest.ResponseRecorder {
			return r.do("DELETE", "/v1/session", raw, "", "")
		},
	}
	for name, c := range map[string]struct {
		raw       string
		entrances string
		ends      rescind.Scope
	}{
		"access token":          {accessToken(t), "oauth admin dashboard", rescind.ScopeJTI},
		"expired access token":  {accessToken(t, "exp", expired), "oauth session", rescind.ScopeSID},
		"refresh token":         {refresh(t), "oauth admin dashboard", rescind.ScopeSID},
		"expired refresh token": {refresh(t, "exp", expired), "oauth admin dashboard", rescind.ScopeSID},
		"one-time token":        {link, "oauth admin dashboard", rescind.ScopeJTI},
	} {
		for entrance := range strings.FieldsSeq(c.entrances) {
			r := newRig(t)
			rec := entrances[entrance](r, c.raw)
			if calls := r.node.all(); rec.Code >= 300 || len(calls) != 1 || calls[0].rev.Scope != c.ends {
				t.Errorf("%s at %s: status %d, revoked %+v", name, entrance, rec.Code, calls)
			}
		}
	}
}

func TestOAuthRevokeRefusesATokenThatWouldOutliveItsRevocation(t *testing.T) {
	raw := accessToken(t, "iat", nil, "exp", time.Now().Add(token.DefaultMaxLifetime+time.Hour).Unix())
	rec := newRig(t).form("/oauth2/revoke", "", "token="+raw)
	if rec.Code != http.StatusBadRequest || !strings.Contains(rec.Body.String(), "tokens.max-lifetime") {
		t.Errorf("status %d: %s", rec.Code, rec.Body)
	}
}

func TestRevocationsThatMayEndNothingGetWarnings(t *testing.T) {
	r := newRig(t)
	r.wantCheck(accessToken(t, "sub", nil), http.StatusOK)
	for body, want := range map[string]string{
		`{"scope":"jti","id":"token-1"}`:                       "",
		`{"scope":"sub","id":"alice"}`:                         "subject-claim",
		`{"scope":"jti","id":"x","iss":"` + testIssuer + `/"}`: "closest trusted issuer",
		`{"scope":"jti","id":"x\r"}`:                           "carriage return",
		`{"scope":"jti","id":"` + accessToken(t) + `"}`:        "whole JWT",
	} {
		rec := r.post("/v1/revocations", body)
		wantStatus(t, rec, http.StatusCreated)
		got := strings.Join(decode[revoke.Receipt](t, rec.Body).Warnings, " ")
		if !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%.40s: warnings %q, want %q", body, got, want)
		}
		bulk := r.do("POST", "/v1/revocations/bulk", testAdmin, "application/x-ndjson", body)
		if !strings.Contains(bulk.Body.String(), want) {
			t.Errorf("%.40s: the bulk answer lacks %q: %s", body, want, bulk.Body)
		}
	}
	wantLines(t, scrape(t, r), "rescind_revocation_warnings_total 8")
	if found := r.findings(); !strings.Contains(found, "subject-claim") || !strings.Contains(found, "closest trusted") {
		t.Errorf("findings: %s", found)
	}
	r.wantCheck(accessToken(t, "jti", "token-2", "sub", "bob"), http.StatusOK)
	if found := r.findings(); strings.Contains(found, "subject-claim") {
		t.Errorf("a finding outlasts its cause: %s", found)
	}
	if strings.Contains(r.log.String(), "eyJ") {
		t.Error("the log holds a token")
	}
}

func TestWarningsAboutWhatANodeHasSeen(t *testing.T) {
	r := newRig(t)
	warnings := func() string {
		rec := r.post("/v1/revocations", `{"scope":"sub","id":"bob"}`)
		return strings.Join(decode[revoke.Receipt](t, rec.Body).Warnings, "")
	}
	if got := warnings(); !strings.Contains(got, "seen no token") || strings.Contains(r.findings(), "revocation-warning") {
		t.Errorf("before any token: %q, findings %s", got, r.findings())
	}
	r.wantCheck(accessToken(t), http.StatusOK)
	if got := warnings(); got != "" {
		t.Errorf("after an ordinary token: %q", got)
	}
	r.wantCheck(accessToken(t, "iat", time.Now().Add(25*time.Second).Unix()), http.StatusOK)
	if got := warnings(); !strings.Contains(got, "dated in the future") {
		t.Errorf("after a token from the future: %q", got)
	}
}

func TestDashboardWarnsBeforeItAsksForConfirmation(t *testing.T) {
	r := newRig(t)
	form := url.Values{"scope": {"sub"}, "id": {"alice"}, "iss": {testIssuer + "/"}, "ack": {"all"}}
	page := r.page("POST", "/dashboard/revoke", r.signIn(testAdmin), form).Body.String()
	if !strings.Contains(page, "closest trusted issuer") || len(r.node.all()) != 0 {
		t.Errorf("the page lacks the warning, or something was revoked: %s", page)
	}
}
