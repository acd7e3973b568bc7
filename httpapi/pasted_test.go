package httpapi

import (
	"net/http"
	"net/url"
	"testing"
)

func TestOAuthRevokeOfAPastedToken(t *testing.T) {
	raw := accessToken(t)
	for _, pasted := range []string{
		raw + "\n", " " + raw, "\uFEFF" + raw, `"` + raw + `"`, "Bearer " + raw, "authorization: bearer " + raw + "\r\n",
		raw[:64] + "\r\n" + raw[64:],
	} {
		r := newRig(t)
		wantStatus(t, r.form("/oauth2/revoke", "", url.Values{"token": {pasted}}.Encode()), http.StatusOK)
		wantStatus(t, r.do("GET", "/v1/check", raw, "", ""), http.StatusUnauthorized)
	}
	r := newRig(t)
	for _, pasted := range []string{
		raw + ",", raw + "=", raw[1:], raw[:len(raw)-3], raw[:64] + " " + raw[64:], raw + "\n" + raw, "JWT " + raw,
		"b'" + raw + "'", `{"access_token":"` + raw + `"}`,
	} {
		rec := r.form("/oauth2/revoke", "", url.Values{"token": {pasted}}.Encode())
		wantOAuthError(t, rec, http.StatusBadRequest, "invalid_request")
	}
}

// The backend would see other bytes than the ones that were verified.
func TestCheckDoesNotCleanAToken(t *testing.T) {
	r, raw := newRig(t), accessToken(t)
	for _, pasted := range []string{`"` + raw + `"`, "\uFEFF" + raw, "Bearer " + raw} {
		if rec := r.do("GET", "/v1/check", pasted, "", ""); rec.Code == http.StatusOK {
			t.Errorf("%.10q is accepted", pasted)
		}
	}
}
