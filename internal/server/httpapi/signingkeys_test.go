package httpapi_test

import (
	"net/http"
	"net/url"
	"testing"
	"time"

	"rescind/internal/testing/apitest"
	"rescind/token/issuer"
	"rescind/token/signing"
)

func TestTheRevocationOfAnOwnSigningKey(t *testing.T) {
	t.Parallel()
	for state, want := range map[signing.State]struct {
		warning, finding string
		login            int
	}{
		"signs":    {warning: "While it is revoked", finding: "node's signing key", login: http.StatusServiceUnavailable},
		"next":     {warning: "Once it starts signing", finding: "node's next signing key", login: http.StatusOK},
		"verifies": {warning: "!own signing key", finding: "!signing-key-revoked", login: http.StatusOK},
	} {
		t.Run(string(state), func(t *testing.T) {
			var keys *signing.KeySet
			r := apitest.NewIssuingRig(t, issuer.AnyNumber, func(c *issuer.Config) { keys = c.Keys })
			for _, ahead := range []time.Duration{0, time.Hour} {
				if _, err := keys.RotateNow(time.Now().Add(-time.Minute), signing.Rotation{Ahead: ahead}); err != nil {
					t.Fatal(err)
				}
			}
			var kid string
			for _, key := range keys.Keys(time.Now()) {
				if key.State == state {
					kid = key.KeyID
				}
			}
			cookie := r.SignIn(apitest.AdminToken)
			wantOnPage(t, r.Findings(), "!signing-key-revoked")

			form := url.Values{"scope": {"kid"}, "iss": {"https://own.example"}, "id": {kid}}
			wantOnPage(t, r.Page("POST", "/dashboard/revoke", cookie, form).Body.String(), want.warning)
			wantOnPage(t, r.RevokeByForm(cookie, form).Body.String(), "Revocation stored", want.warning)
			wantOnPage(t, r.Findings(), want.finding)
			apitest.WantStatus(t, r.Post("/v1/sessions", `{"sub":"ada"}`), want.login)

			if err := keys.Drop(kid, time.Now()); err != nil { // This is the cure that the finding names.
				t.Fatal(err)
			}
			wantOnPage(t, r.Findings(), "!signing-key-revoked")
			apitest.WantStatus(t, r.Post("/v1/sessions", `{"sub":"ada"}`), http.StatusOK)
		})
	}
}
