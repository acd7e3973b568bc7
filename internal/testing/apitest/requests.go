package apitest

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
)

// ConsumePath is the endpoint that consumes one-time tokens.
const ConsumePath = "/v1/tokens/consume"

// Ask sends a GET with the token and further headers, as name and value.
func (r *Rig) Ask(target, raw string, pairs ...string) *httptest.ResponseRecorder {
	r.T.Helper()
	req := httptest.NewRequest("GET", target, nil)
	req.Header.Set("Authorization", "Bearer "+raw)
	for i := 0; i < len(pairs); i += 2 {
		req.Header.Add(pairs[i], pairs[i+1])
	}
	return r.Send(req)
}

// IntrospectWith asks about a token with one more header.
func (r *Rig) IntrospectWith(raw, name, value string) *httptest.ResponseRecorder {
	r.T.Helper()
	req := httptest.NewRequest("POST", "/oauth2/introspect", strings.NewReader("token="+raw))
	req.Header.Set("Authorization", "Bearer "+AdminToken)
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	req.Header.Set(name, value)
	return r.Send(req)
}

// Page asks for a page of the dashboard as a browser at this machine does.
func (r *Rig) Page(
	method, path, cookie string, form url.Values, change ...func(*http.Request),
) *httptest.ResponseRecorder {
	r.T.Helper()
	req := httptest.NewRequest(method, "http://127.0.0.1:8080"+path, strings.NewReader(form.Encode()))
	req.Header.Set("Accept", "text/html,*/*;q=0.8")
	req.Header.Set("Sec-Fetch-Site", "same-origin")
	if form != nil {
		req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	if cookie != "" {
		req.Header.Set("Cookie", cookie)
	}
	for _, f := range change {
		f(req)
	}
	rec := httptest.NewRecorder()
	r.API.Handler().ServeHTTP(rec, req)
	if policy := rec.Header().Get("Content-Security-Policy"); !strings.HasPrefix(policy,
		"default-src 'none'; script-src 'self'; style-src 'self';") {
		r.T.Errorf("%s %s: the policy is %q", method, path, policy)
	}
	return rec
}

// RevokeByForm sends the form and confirms its summary, if it gets one.
func (r *Rig) RevokeByForm(cookie string, form url.Values) *httptest.ResponseRecorder {
	r.T.Helper()
	rec := r.Page("POST", "/dashboard/revoke", cookie, form)
	_, rest, ok := strings.Cut(rec.Body.String(), `name="plan" value="`)
	if !ok {
		return rec
	}
	if raw := form.Get("token"); raw != "" && strings.Contains(rec.Body.String(), raw[len(raw)-30:]) {
		r.T.Error("the summary repeats the token")
	}
	ticket, _, _ := strings.Cut(rest, `"`)
	return r.Page("POST", "/dashboard/revoke/confirm", cookie, url.Values{"plan": {ticket}})
}

// SignIn returns the cookie of a new session.
func (r *Rig) SignIn(secret string) string {
	r.T.Helper()
	rec := r.Page("POST", "/dashboard/sign-in", "", url.Values{"token": {secret}})
	WantStatus(r.T, rec, http.StatusSeeOther)
	cookie, _, _ := strings.Cut(rec.Header().Get("Set-Cookie"), ";")
	return cookie
}

// NewRequest returns a request with a body, for [Rig.Send].
func NewRequest(t testing.TB, method, target, body, contentType string) *http.Request {
	t.Helper()
	req := httptest.NewRequest(method, target, strings.NewReader(body))
	req.Header.Set("Content-Type", contentType)
	return req
}

// The paths that suspend and reinstate the user of [Claims], and the event type of a reinstatement.
const (
	SuspendAlice   = "/v1/subjects/alice/suspend"
	ReinstateAlice = "/v1/subjects/alice/reinstate"
	AccountEnabled = "https://schemas.openid.net/secevent/risc/event-type/account-enabled"
)
