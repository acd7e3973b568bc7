package provider_test

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"rescind/internal/server/httpapi"
	"rescind/internal/server/oauth"
	"rescind/internal/server/provider"
	"rescind/internal/testing/apitest"
	"rescind/token"
)

func providerRig(t *testing.T) *apitest.Rig {
	return apitest.New(t, func(c *httpapi.Config) {
		c.Providers = map[string]provider.Settings{
			apitest.Issuer: {EventAudience: []string{apitest.EventAudience}, LogoutAudience: []string{apitest.RelyingParty}},
		}
	})
}

// providerMessage is a message that logs alice out everywhere, and the status of its success.
type providerMessage struct {
	success int
	send    func(r *apitest.Rig, issued time.Time) *httptest.ResponseRecorder
}

var providerMessages = map[string]providerMessage{
	"back-channel logout": {http.StatusOK, func(r *apitest.Rig, issued time.Time) *httptest.ResponseRecorder {
		raw := apitest.Sign(r.T, token.TypeLogout, apitest.LogoutClaims("iat", issued.Unix()))
		return r.Form("/v1/backchannel-logout", "", "logout_token="+raw)
	}},
	"global revocation": {http.StatusNoContent, func(r *apitest.Rig, issued time.Time) *httptest.ResponseRecorder {
		return universalLogout(r, revocationType, apitest.LogoutClaims("iat", issued.Unix(), "sub", apitest.RelyingParty,
			"aud", "https://api.example"+oauth.GlobalRevocationPath, "events", nil), aliceByIssuer)
	}},
	"pushed event": {http.StatusAccepted, func(r *apitest.Rig, issued time.Time) *httptest.ResponseRecorder {
		return r.Pushed(apitest.Event(apitest.AccountDisabled, apitest.BySub, "iat", issued.Unix()))
	}},
}

func TestProviderCanRetryUntilItsLogoutIsConfirmed(t *testing.T) {
	t.Parallel()
	for name, m := range providerMessages {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r, issued := providerRig(t), time.Now()
				r.Node.Hang = true
				for range 2 {
					apitest.WantStatus(t, m.send(r, issued), http.StatusServiceUnavailable)
				}
				r.WantCheck(apitest.AccessToken(t, "sid", "another"), http.StatusUnauthorized)
				r.Node.Hang = false
				apitest.WantStatus(t, m.send(r, issued), m.success)
			})
		})
	}
}

func TestProviderLogsOutByItsOwnClock(t *testing.T) {
	for name, m := range providerMessages {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r, issued := providerRig(t), time.Now().Add(20*time.Second)
				apitest.WantStatus(t, m.send(r, issued), m.success)
				r.WantCheck(apitest.AccessToken(t, "sid", "older", "iat", issued.Unix()), http.StatusUnauthorized)
				r.WantCheck(apitest.AccessToken(t, "sid", "newer", "iat", issued.Unix()+2), http.StatusOK)
				apitest.WantStatus(t, m.send(providerRig(t), issued.Add(38*time.Second)), http.StatusServiceUnavailable)
			})
		})
	}
}

func TestProviderLogsOutAfterAllItsUsersWereLoggedOut(t *testing.T) {
	t.Parallel()
	for name, m := range providerMessages {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := providerRig(t)
				apitest.WantStatus(t, r.Post("/v1/revocations", `{"scope":"iss"}`), http.StatusCreated)
				apitest.WantStatus(t, m.send(r, time.Now()), m.success)
			})
		})
	}
}
