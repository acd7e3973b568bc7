package provider_test

import (
	"net/http"
	"testing"
	"time"

	"rescind/httpapi"
	"rescind/httpapi/provider"
	"rescind/internal/testing/apitest"
)

func TestAccountEventsSuspendBySetting(t *testing.T) {
	t.Parallel()
	now := time.Now().Unix()
	for _, setting := range []bool{false, true} {
		r, node := apitest.NewSuspensionRig(t, func(c *httpapi.Config) {
			c.Providers = map[string]provider.Settings{
				apitest.Issuer: {EventAudience: []string{apitest.EventAudience}, EventsSuspend: setting},
			}
		})
		for _, step := range []struct {
			what, kind, id string
			at             int64
			suspended      bool
		}{
			{"disabled", apitest.AccountDisabled, "1", now - 20, true},
			{"an earlier enabling arrives late", apitest.AccountEnabled, "0", now - 30, true},
			{"enabled in the same second", apitest.AccountEnabled, "2", now - 20, false},
			{"the first event again", apitest.AccountDisabled, "1", now - 20, false},
			{"an earlier disabling arrives late", apitest.AccountDisabled, "3", now - 25, false},
			{"disabled again", apitest.AccountDisabled, "4", now - 10, true},
		} {
			apitest.WantStatus(t, r.Pushed(apitest.Event(step.kind, apitest.BySub, "jti", step.id, "iat", step.at)),
				http.StatusAccepted)
			if _, suspended := node.SuspendedUntil(apitest.Issuer, "alice"); suspended != (setting && step.suspended) {
				t.Errorf("events-suspend %v, %s: suspended is %v", setting, step.what, suspended)
			}
		}
		r.WantCheck(apitest.AccessToken(t, "iat", now-11), http.StatusUnauthorized)
	}
}
