package sessions_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"rescind/guard"
	"rescind/guard/sessions"
)

func TestOnlyAnotherSitesEntryLoosensTheCookie(t *testing.T) {
	const lax, none = http.SameSiteLaxMode, http.SameSiteNoneMode
	for _, c := range []struct {
		host, trusted string // An empty host means a login without sessions.From.
		want          http.SameSite
	}{
		{host: "api.example.com", trusted: "https://app.example.com", want: lax},
		{host: "API.example.com:8443", trusted: "https://example.com https://*.example.com", want: lax},
		{host: "api.example.co.uk", trusted: "https://app.example.co.uk", want: lax},
		{host: "localhost", trusted: "https://localhost:3000", want: lax},
		{trusted: "https://*.example.com", want: lax},

		{host: "api.example.com", trusted: "https://app.example.com https://partner.example", want: none},
		{host: "api.example.com", trusted: "https://*.partner.example", want: none},
		{host: "api.example.com", trusted: "http://app.example.com", want: none},
		{host: "api.co.uk", trusted: "https://app.co.uk", want: none},
		{host: "api.onrender.com", trusted: "https://app.onrender.com", want: none},
		{host: "192.0.2.1", trusted: "https://198.51.2.1", want: none},
		{trusted: "https://app.example.com", want: none},
	} {
		a := newApp(t, sessions.Config{Cookie: "refresh"}, func(cfg *guard.Config) {
			cfg.TrustedOrigins = strings.Fields(c.trusted)
		})
		var options sessions.Options
		if c.host != "" {
			options = sessions.From(httptest.NewRequest(http.MethodPost, "https://"+c.host+"/login", nil))
		}
		tokens := must(a.Login(t.Context(), "ada", options))
		login := answer{ResponseRecorder: httptest.NewRecorder(), t: t}
		a.Respond(login, tokens, nil)
		if got := login.firstCookie(); got.SameSite != c.want {
			t.Errorf("%+v: the login sets %s", c, got.Raw)
		}

		if c.host == "" {
			continue
		}
		refreshed := a.request("POST /refresh", "", cookie(tokens), "X-Forwarded-Host: "+c.host)
		if got := refreshed.wantStatus(http.StatusOK).firstCookie(); got.SameSite != c.want {
			t.Errorf("%+v: the refresh sets %s", c, got.Raw)
		}
	}
}
