package sessions_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"rescind/guard"
	"rescind/guard/sessions"
	"rescind/token"
)

// loginRequest returns the request of a browser that holds the cookies of these sessions.
func loginRequest(held ...sessions.Tokens) *http.Request {
	r := httptest.NewRequest(http.MethodPost, "/login", nil)
	for _, tokens := range held {
		r.AddCookie(&http.Cookie{Name: "refresh", Value: tokens.RefreshToken})
	}
	return r
}

func (a app) loginOver(user string, held sessions.Tokens) sessions.Tokens {
	return must(a.Login(a.t.Context(), user, sessions.From(loginRequest(held))))
}

// firstCookie returns the first cookie that the answer sets, or the zero value.
func (a answer) firstCookie() http.Cookie {
	if cookies := a.Result().Cookies(); len(cookies) > 0 {
		return *cookies[0]
	}
	return http.Cookie{}
}

func TestPhoneBesideTheCookie(t *testing.T) {
	for name, c := range map[string]struct {
		headers    []string
		setsCookie bool
	}{
		"native app":   {setsCookie: true},
		"trusted site": {headers: []string{crossSite, "Origin: https://app.example"}, setsCookie: true},
		"web view":     {headers: []string{"Origin: capacitor://localhost"}},
		"other site":   {headers: []string{crossSite, "Origin: https://other.example"}},
	} {
		t.Run(name, func(t *testing.T) {
			a := newApp(t, sessions.Config{Cookie: "refresh"}, func(c *guard.Config) {
				c.TrustedOrigins = []string{"https://app.example"}
			})
			var first, second sessions.Tokens
			login := answer{ResponseRecorder: httptest.NewRecorder(), t: t}
			a.Respond(login, must(a.Login(t.Context(), "ada", sessions.Options{NoCookie: true})), nil)
			login.decode(&first)
			if login.firstCookie().Name != "" {
				t.Error("the login has set a cookie")
			}

			refreshed := a.request("POST /refresh", form(first), c.headers...)
			refreshed.decode(&second)
			if second.RefreshToken == "" || second.RefreshToken == first.RefreshToken {
				t.Fatal("the body has no successor")
			}
			if isSet := refreshed.firstCookie().Value == second.RefreshToken; isSet != c.setsCookie {
				t.Errorf("the cookie is set: %t", isSet)
			}

			ownRoute := httptest.NewRecorder()
			a.Respond(ownRoute, a.refresh(first), nil)
			if !strings.Contains(ownRoute.Body.String(), second.RefreshToken) {
				t.Error("the application's own route has not put the successor into JSON")
			}

			a.request("POST /logout", form(second), c.headers...).wantStatus(http.StatusOK)
			a.wantEnded(second)
			wantNil(t, a.End(t.Context(), "ada", second.SessionID))
			a.request("POST /logout", form(second), c.headers...).wantStatus(http.StatusUnauthorized)
		})
	}
}

func TestRefusedRefreshHasAnOAuthError(t *testing.T) {
	a := newApp(t, sessions.Config{})
	ended := a.login("ada")
	wantNil(t, a.End(t.Context(), "ada", ended.SessionID))

	for body, want := range map[string]string{
		form(ended):           `"reason":"revoked","error":"invalid_grant"`,
		"refresh_token=rsn_x": `"error":"invalid_grant"`,
		"":                    `"error":"invalid_grant"`,
		`{"refresh_token": 1`: `"error":"invalid_request"`,
	} {
		if got := a.request("POST /refresh", body).Body.String(); !strings.Contains(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestLoginDisplacesTheSessionOfItsCookie(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		a := newApp(t, sessions.Config{Cookie: "refresh", MaxPerUser: 2})
		phone := a.login("ada")
		browser := a.login("ada")
		for range 5 {
			next := a.loginOver("ada", browser)
			a.wantEnded(browser)
			if lasts := time.Until(a.recordOf(browser).ExpiresAt.Time()); lasts > 15*time.Minute {
				t.Errorf("the record lasts for %v", lasts)
			}
			browser = next
		}
		a.wantListed("ada", browser, phone)

		// Neither of these logins replaces the cookie.
		options := sessions.From(loginRequest(browser))
		wantNil(t, a.guard.Suspend(t.Context(), "eve"))
		_, err := a.Login(t.Context(), "eve", options)
		wantIs(t, err, token.ErrSuspended)
		options.NoCookie = true
		must(a.Login(t.Context(), "bob", options))
		a.wantLive(browser)

		a.wantLive(a.loginOver("bob", browser), a.loginOver("bob", browser), phone)
		a.wantEnded(browser)
	})
}

func TestAdjustedCookie(t *testing.T) {
	var log strings.Builder
	adjust := func(c *http.Cookie) {
		c.Domain = "api.example"
		c.Path = "/auth"
		c.MaxAge = 60
		c.Secure = false
	}
	a := newApp(t, sessions.Config{Cookie: "refresh", AdjustCookie: adjust}, loggingTo(&log), func(c *guard.Config) {
		c.TrustedOrigins = []string{"http://localhost:3000"}
	})
	tokens := must(a.Login(t.Context(), "ada", sessions.From(loginRequest())))
	if !strings.Contains(log.String(), "does not cover the login route") {
		t.Errorf("the log is %q", &log)
	}

	login := answer{ResponseRecorder: httptest.NewRecorder(), t: t}
	a.SetCookie(login, sessions.Tokens{}) // A failed login leaves the cookie alone.
	a.SetCookie(login, tokens)
	login.WriteHeader(http.StatusSeeOther)
	for _, got := range []answer{login.wantStatus(http.StatusSeeOther), a.request("POST /refresh", "", cookie(tokens))} {
		set := got.firstCookie()
		const attributes = "Path=/auth; Domain=api.example; Max-Age=60; HttpOnly; SameSite=Lax"
		if set.Value == "" || !strings.HasSuffix(set.Raw, attributes) {
			t.Errorf("got the cookie %s", set.Raw)
		}
	}

	if set := a.request("POST /logout", "", cookie(tokens), crossSite).firstCookie(); set.Name != "" {
		t.Errorf("another site has cleared the cookie: %s", set.Raw)
	}
	cleared := a.request("POST /logout", "", cookie(tokens)).wantStatus(http.StatusOK).firstCookie()
	if cleared.MaxAge >= 0 || cleared.Path != "/auth" || cleared.Domain != "api.example" {
		t.Errorf("the logout has set %s", cleared.Raw)
	}
}

func TestCookieThatBrowsersWouldDrop(t *testing.T) {
	for want, config := range map[string]sessions.Config{
		"or remove":        {AdjustCookie: func(*http.Cookie) {}},
		"name or value":    {Cookie: "a", AdjustCookie: func(c *http.Cookie) { c.Name = "b" }},
		"negative":         {Cookie: "a", AdjustCookie: func(c *http.Cookie) { c.MaxAge = -1 }},
		"must begin":       {Cookie: "a", AdjustCookie: func(c *http.Cookie) { c.Path = "auth" }},
		"Domain":           {Cookie: "a", AdjustCookie: func(c *http.Cookie) { c.Domain = "https://app.example" }},
		"if it is Secure":  {Cookie: "__Secure-a", AdjustCookie: func(c *http.Cookie) { c.Secure = false }},
		"without a domain": {Cookie: "__Host-a", AdjustCookie: func(c *http.Cookie) { c.Domain = "app.example" }},
	} {
		_, err := sessions.New(t.Context(), newApp(t, sessions.Config{}).guard, config)
		wantText(t, err, want)
	}
}

// After a change of the cookie's domain, a browser keeps sending the cookie that it had before.
func TestCookieFromBeforeAnAdjustment(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		a := newApp(t, sessions.Config{Cookie: "refresh"})
		former := a.login("ada")
		present := a.refresh(former)
		for range 3 {
			time.Sleep(time.Minute)
			set := a.request("POST /refresh", "", cookie(former), cookie(present)).wantStatus(http.StatusOK).firstCookie()
			if set.Value == present.RefreshToken {
				t.Fatal("the session has not rotated")
			}
			present.RefreshToken = set.Value
		}

		next := must(a.Login(t.Context(), "ada", sessions.From(loginRequest(former, present))))
		a.request("POST /refresh", "", cookie(former), cookie(next)).wantStatus(http.StatusOK)
		a.request("POST /logout", "", cookie(former), cookie(next)).wantStatus(http.StatusOK)
		a.wantEnded(present, next)
	})
}
