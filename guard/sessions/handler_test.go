package sessions_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"rescind/guard"
	"rescind/guard/sessions"
	"rescind/token"
)

type answer struct {
	*httptest.ResponseRecorder
	t testing.TB
}

// request sends a request such as "POST /refresh" to the handler. Each header has the form "Name: value".
func (a app) request(route, body string, headers ...string) answer {
	method, path, _ := strings.Cut(route, " ")
	r := httptest.NewRequest(method, "https://api.example/auth"+path, strings.NewReader(body))
	for _, header := range headers {
		name, value, _ := strings.Cut(header, ": ")
		r.Header.Add(name, value)
	}
	w := httptest.NewRecorder()
	http.StripPrefix("/auth", a.Handler()).ServeHTTP(w, r)
	return answer{ResponseRecorder: w, t: a.t}
}

func (a answer) wantStatus(status int) answer {
	a.t.Helper()
	if a.Code != status {
		a.t.Fatalf("got %d %s, want %d", a.Code, a.Body, status)
	}
	return a
}

func (a answer) decode(into any) {
	a.t.Helper()
	wantNil(a.t, json.Unmarshal(a.wantStatus(http.StatusOK).Body.Bytes(), into))
	if a.Header().Get("Cache-Control") != "no-store" {
		a.t.Error("the answer may be cached")
	}
}

func bearer(tokens sessions.Tokens) string { return "Authorization: Bearer " + tokens.AccessToken }
func cookie(tokens sessions.Tokens) string { return "Cookie: refresh=" + tokens.RefreshToken }
func form(tokens sessions.Tokens) string   { return "refresh_token=" + tokens.RefreshToken }

const crossSite = "Sec-Fetch-Site: cross-site"

func TestRefreshRoute(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		a := newApp(t, sessions.Config{})
		tokens := a.login("ada")

		a.request("POST /refresh", "grant_type=refresh_token&"+form(tokens)).decode(&tokens)
		var fields map[string]any
		a.request("POST /refresh", `{"refresh_token": "`+tokens.RefreshToken+`"}`).decode(&fields)
		if fields["token_type"] != "Bearer" || fields["expires_in"] != 900.0 || fields["refresh_token"] == nil {
			t.Errorf("got the answer %v", fields)
		}
		a.wantLive(tokens)

		a.request("POST /refresh", "").wantStatus(http.StatusUnauthorized)
		a.request("POST /refresh", `{"refresh_token": 1`).wantStatus(http.StatusBadRequest)
		a.request("GET /refresh", "").wantStatus(http.StatusMethodNotAllowed)
	})
}

func TestARefreshThatHidesItsOriginLearnsTheCause(t *testing.T) {
	a := newApp(t, sessions.Config{Cookie: "refresh"})
	got := a.request("POST /refresh", "", cookie(a.login("ada")), "Origin: null").wantStatus(http.StatusForbidden)
	if !strings.Contains(got.Body.String(), "Origin: null") {
		t.Errorf("the answer does not name the cause: %s", got.Body)
	}
}

func TestDeviceRoutes(t *testing.T) {
	a := newApp(t, sessions.Config{})
	r := httptest.NewRequest(http.MethodPost, "/login", nil)
	r.Header.Set("User-Agent", "Firefox")
	phone, tablet, bob := a.login("ada"), a.login("ada"), a.login("bob")
	laptop := must(a.Login(t.Context(), "ada", sessions.From(r)))

	var listed []struct {
		sessions.Session
		Current bool
	}
	a.request("GET /sessions", "", bearer(tablet)).decode(&listed)
	if len(listed) != 3 || listed[0].Device != "Firefox" || listed[0].IP != "192.0.2.1" {
		t.Fatalf("got the list %+v", listed)
	}
	if listed[0].Current || !listed[1].Current || listed[0].LoggedInAt.IsZero() {
		t.Errorf("got the list %+v", listed)
	}

	a.request("GET /sessions", "").wantStatus(http.StatusUnauthorized)
	a.request("DELETE /sessions/"+bob.SessionID, "", bearer(laptop)).wantStatus(http.StatusNotFound)
	a.request("DELETE /sessions/"+phone.SessionID, "", bearer(laptop)).wantStatus(http.StatusNoContent)
	a.request("POST /logout-others", "", bearer(phone)).wantStatus(http.StatusUnauthorized)
	a.request("POST /logout-others", "", bearer(laptop)).wantStatus(http.StatusNoContent)
	a.wantEnded(phone, tablet)
	a.wantLive(laptop, bob)
}

func TestLogoutsTakeEveryToken(t *testing.T) {
	for name, send := range map[string]func(a app, route string, tokens sessions.Tokens) answer{
		"access token":  func(a app, route string, s sessions.Tokens) answer { return a.request(route, "", bearer(s)) },
		"refresh token": func(a app, route string, s sessions.Tokens) answer { return a.request(route, form(s)) },
		"cookie":        func(a app, route string, s sessions.Tokens) answer { return a.request(route, "", cookie(s)) },
		"all three": func(a app, route string, s sessions.Tokens) answer {
			return a.request(route, form(s), bearer(s), cookie(s))
		},
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T) {
				a := newApp(t, sessions.Config{Cookie: "refresh"})
				phone, tablet := a.login("ada"), a.login("ada")
				time.Sleep(time.Minute)
				laptop, bob := a.login("ada"), a.login("bob")

				send(a, "POST /logout", phone).wantStatus(http.StatusOK)
				send(a, "POST /logout", phone).wantStatus(http.StatusOK)
				a.wantEnded(phone)
				a.wantListed("ada", laptop, tablet)

				send(a, "POST /logout-everywhere", tablet).wantStatus(http.StatusOK)
				a.wantEnded(tablet, laptop)

				next := a.login("ada")
				send(a, "POST /logout-everywhere", tablet).wantStatus(http.StatusOK)
				send(a, "POST /logout-everywhere", phone).wantStatus(http.StatusOK)
				a.wantLive(next, bob)
			})
		})
	}
}

func TestEndedRefreshTokenCannotEndLaterLogins(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		a := newApp(t, sessions.Config{})
		stolen, deleted := a.login("ada"), a.login("ada")
		newest := a.rotateTwice(stolen)
		wantNil(t, a.End(t.Context(), "ada", deleted.SessionID))
		time.Sleep(time.Minute)
		later := a.login("ada")

		a.request("POST /logout-everywhere", form(deleted)).wantStatus(http.StatusForbidden)
		a.request("POST /logout", form(deleted), bearer(deleted)).wantStatus(http.StatusOK)
		a.request("POST /logout-everywhere", form(stolen)).wantStatus(http.StatusForbidden)
		a.wantEnded(newest)
		a.wantLive(later)
	})
}

func TestCookie(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		a := newApp(t, sessions.Config{Cookie: "refresh"})
		tokens, other := a.login("ada"), a.login("ada")

		refreshed := a.request("POST /refresh", "", cookie(tokens))
		var body sessions.Tokens
		refreshed.decode(&body)
		value, attributes, _ := strings.Cut(refreshed.Header().Get("Set-Cookie"), "; ")
		if body.RefreshToken != "" || attributes != "Path=/; Max-Age=86400; HttpOnly; Secure; SameSite=Lax" {
			t.Errorf("the body has %q, and the cookie has %q", body.RefreshToken, attributes)
		}

		time.Sleep(time.Hour) // The access token expires.
		loggedOut := a.request("POST /logout-everywhere", "", bearer(tokens), "Cookie: "+value).wantStatus(http.StatusOK)
		if cleared := loggedOut.Result().Cookies(); len(cleared) == 0 || cleared[0].MaxAge >= 0 {
			t.Errorf("the logout has set the cookies %v", cleared)
		}
		a.wantEnded(tokens, other)
	})
}

func TestOtherSitesCannotUseTheCookies(t *testing.T) {
	a := newApp(t, sessions.Config{Cookie: "refresh"}, func(c *guard.Config) {
		c.TrustedOrigins = []string{"https://app.example"}
		c.TokenFrom = []token.Extractor{token.Bearer, token.FromCookie("access")}
	})
	tokens, other := a.login("ada"), a.login("ada")
	cookies := cookie(tokens) + "; access=" + tokens.AccessToken
	const untrusted, trusted = "Origin: https://other.example", "Origin: https://app.example"

	for _, route := range []string{
		"POST /refresh", "POST /logout", "POST /logout-everywhere", "POST /logout-others",
		"DELETE /sessions/" + other.SessionID,
	} {
		a.request(route, "", cookies, crossSite, untrusted).wantStatus(http.StatusForbidden)
		a.request(route, "", cookies, untrusted).wantStatus(http.StatusForbidden)
	}
	a.wantLive(tokens, other)

	refreshed := a.request("POST /refresh", "", cookies, crossSite, trusted).wantStatus(http.StatusOK)
	if set := refreshed.Header().Get("Set-Cookie"); !strings.HasSuffix(set, "Secure; SameSite=None") {
		t.Error("a browser would not send the cookie from a trusted site")
	}
	a.request("POST /logout-others", "", cookies, crossSite, trusted).wantStatus(http.StatusNoContent)
	a.request("POST /logout", "", cookie(tokens), crossSite, trusted).wantStatus(http.StatusOK)
	a.wantEnded(tokens, other)
}
