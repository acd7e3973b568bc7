package provider_test

import (
	"encoding/json/v2"
	"testing"
	"time"
	"unicode/utf8"

	"rescind"
	"rescind/internal/server/httpapi"
	"rescind/internal/server/provider"
	"rescind/internal/testing/apitest"
)

// FuzzEventClaims signs any claims as an event and as a logout token: whatever a
// transmitter sends, it revokes valid keys of its own issuer alone, and nothing
// that began after now.
func FuzzEventClaims(f *testing.F) {
	for _, seed := range []string{
		`{"format":"iss_sub","iss":"https://issuer.example","sub":"alice"}`, `{"format":"opaque","id":"x"}`,
		`{"format":"email","email":"a@b"}`,
		`{"format":"complex","user":{"format":"opaque","id":"u"},"session":{"format":"opaque","id":"s"}}`,
		`{"user":{"user":{"user":null}}}`,
		`null`, `[]`, `{"format":"iss_sub","iss":"https://other.example","sub":"x"}`,
		`{"format":"opaque","id":"\u0000"}`, `{"format":7}`,
	} {
		f.Add(seed, 1.7e9, apitest.SessionRevoked)
	}
	f.Add(`{"format":"opaque","id":"x"}`, 1e300, apitest.AccountDisabled)
	f.Add(`{"format":"opaque","id":"x"}`, -1.0, provider.LogoutEvent)
	r := apitest.New(f, func(c *httpapi.Config) {
		c.Providers = map[string]provider.Settings{
			apitest.Issuer: {EventAudience: []string{apitest.EventAudience}, LogoutAudience: []string{apitest.EventAudience}},
		}
		c.EmailIsSubject = true
	})
	f.Fuzz(func(t *testing.T, subject string, at float64, kind string) {
		r := r.For(t)
		var about any
		if json.Unmarshal([]byte(subject), &about) != nil {
			about = subject
		}
		claims := apitest.Event(kind, about)
		claims["events"] = apitest.Object{kind: apitest.Object{"event_timestamp": at}}
		if _, err := json.Marshal(claims); err != nil || !utf8.ValidString(kind) {
			return // can't be sent at all
		}
		r.Push(apitest.Sign(t, "secevent+jwt", claims))
		claims["sub"], claims["exp"] = about, time.Now().Add(time.Minute).Unix()
		r.Form("/v1/backchannel-logout", "", "logout_token="+apitest.Sign(t, "logout+jwt", claims))
		for _, c := range r.Node.Calls() {
			apitest.CheckRevocation(t, c.Rev)
			if c.Rev.Issuer != apitest.Issuer ||
				c.Rev.Scope == rescind.ScopeSub && c.Rev.IssuedBefore.After(time.Now().Add(time.Second)) {
				t.Fatalf("%+v", c.Rev)
			}
		}
	})
}
