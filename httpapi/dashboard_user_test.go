package httpapi_test

import (
	"html"
	"net/url"
	"strings"
	"testing"
	"time"

	"rescind/httpapi/internal/apitest"
)

func wantOnPage(t *testing.T, page string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(html.UnescapeString(page), part) {
			t.Errorf("the page lacks %q: %s", part, page)
		}
	}
}

func TestTheFormHasTheNodesDefaults(t *testing.T) {
	r := apitest.New(t)
	wantOnPage(t, r.Page("GET", "/dashboard/revoke", r.SignIn(apitest.AdminToken), nil).Body.String(),
		`value="jti" checked`, `<option value="" selected>as many nodes as revocations.ack`,
		`<option value="`+apitest.Issuer+`">`)
}

func TestTheDashboardAnswersInWords(t *testing.T) {
	t.Parallel()
	r, node := apitest.NewSuspensionRig(t)
	cookie := r.SignIn(apitest.AdminToken)
	submit := func(scope, until string) string {
		form := url.Values{"scope": {scope}, "id": {"7"}, "iss": {apitest.Issuer}, "until": {until}, "ack": {""}}
		return r.RevokeByForm(cookie, form).Body.String()
	}
	lookUp := func() string {
		return r.Page("POST", "/dashboard/user", cookie, url.Values{"sub": {"7"}}).Body.String()
	}
	wantOnPage(t, lookUp(), "Not suspended")
	wantOnPage(t, submit("sub", ""), `The user "7" of `+apitest.Issuer+" is logged out on every device")
	wantOnPage(t, lookUp(), "Logged out everywhere")

	earliest := time.Now().Add(72 * time.Hour)
	wantOnPage(t, submit("suspend", "3d"), `The user "7" of `+apitest.Issuer+" is suspended until")
	if until, _ := node.SuspendedUntil(apitest.Issuer, "7"); until.Before(earliest) {
		t.Errorf("suspended until %v, want %v", until, earliest)
	}
	wantOnPage(t, lookUp(), ">Suspended<")
	wantOnPage(t, r.Page("GET", "/", cookie, nil).Body.String(), "Suspended users: 1.")
	wantOnPage(t, submit("sid", ""), `The session "7"`)
	wantOnPage(t, r.Page("POST", "/dashboard/user", cookie, url.Values{"sub": {""}}).Body.String(), "not looked up")
	wantOnPage(t, r.Page("POST", "/dashboard/check", cookie,
		url.Values{"token": {apitest.AccessToken(t)}, "require_type": {"refresh"}}).Body.String(), "not a refresh token")
}
