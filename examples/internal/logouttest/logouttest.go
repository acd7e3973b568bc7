// Package logouttest tests the examples that add logout to an application with its own login.
package logouttest

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"
)

// NewApp starts an example. Its library dates tokens with now.
type NewApp func(
	ctx context.Context, dir string, secret []byte, password string, now func() time.Time,
) (handler http.Handler, closeApp func())

const password = "the password"

// Run logs out in each way, and checks which tokens still work. It also counts the lines that add logout.
func Run(t *testing.T, newApp NewApp) {
	source, err := os.ReadFile("main.go")
	if n := strings.Count(string(source), " // +\n"); err != nil || n == 0 || n >= 15 {
		t.Errorf("%d lines add logout, error %v", n, err)
	}

	t.Run("one token", func(t *testing.T) {
		a := start(t, newApp)
		first := a.login("ada")
		second := a.refresh(first)
		a.revoke(first.access)
		a.want(http.StatusUnauthorized, "GET", "/hello", first.access)
		if first.refresh == first.access {
			a.wantEnded(first)
		}
		a.wantAlive(second)
		a.revoke(second.refresh)
		a.wantEnded(second)
		a.wantAlive(a.login("ada"))
	})
	t.Run("one device", func(t *testing.T) {
		a := start(t, newApp)
		phone, laptop := a.login("ada"), a.login("ada")
		refreshed := a.refresh(phone)
		a.want(http.StatusOK, "DELETE", "/v1/session", phone.access)
		a.wantEnded(phone, refreshed)
		a.wantAlive(laptop, a.login("ada"))
	})
	t.Run("everywhere", func(t *testing.T) {
		a := start(t, newApp)
		phone, laptop, other := a.login("ada"), a.login("ada"), a.login("bob")
		refreshed := a.refresh(laptop)
		a.want(http.StatusOK, "DELETE", "/v1/sessions", phone.access)
		a.wantEnded(phone, laptop, refreshed)
		a.wantAlive(other)
		a.now = time.Now().Add(time.Second) // tokens are dated in whole seconds
		a.wantAlive(a.login("ada"))
	})
}

// app is a running example, whose clock the test sets.
type app struct {
	t       *testing.T
	handler http.Handler
	now     time.Time
}

// session holds the tokens of one device. gin-jwt refreshes the access token itself.
type session struct{ user, access, refresh string }

func start(t *testing.T, newApp NewApp) *app {
	a := &app{t: t, now: time.Now().Add(-time.Minute)}
	secret := []byte(rand.Text() + rand.Text())
	handler, closeApp := newApp(t.Context(), t.TempDir(), secret, password, func() time.Time { return a.now })
	t.Cleanup(closeApp)
	a.handler = handler
	a.want(http.StatusUnauthorized, "GET", "/hello", "")
	return a
}

func (a *app) send(status int, r *http.Request) []byte {
	a.t.Helper()
	w := httptest.NewRecorder()
	a.handler.ServeHTTP(w, r)
	if w.Code != status {
		a.t.Fatalf("%s %s answers %d, want %d: %s", r.Method, r.URL, w.Code, status, w.Body)
	}
	return w.Body.Bytes()
}

func (a *app) want(status int, method, path, token string) []byte {
	a.t.Helper()
	r := httptest.NewRequest(method, path, nil)
	if token != "" {
		r.Header.Set("Authorization", "Bearer "+token)
	}
	return a.send(status, r)
}

func (a *app) sessionOf(user string, answer []byte) session {
	a.t.Helper()
	var tokens struct{ Token, Access, Refresh string }
	if err := json.Unmarshal(answer, &tokens); err != nil {
		a.t.Fatal(err)
	}
	return session{user, cmp.Or(tokens.Access, tokens.Token), cmp.Or(tokens.Refresh, tokens.Token)}
}

func (a *app) login(user string) session {
	a.t.Helper()
	r := httptest.NewRequest("POST", "/login", nil)
	r.SetBasicAuth(user, password)
	return a.sessionOf(user, a.send(http.StatusOK, r))
}

// refresh moves the clock first, because tokens of one second would be identical.
func (a *app) refresh(s session) session {
	a.t.Helper()
	a.now = a.now.Add(time.Second)
	return a.sessionOf(s.user, a.want(http.StatusOK, "POST", "/refresh", s.refresh))
}

func (a *app) revoke(token string) {
	a.t.Helper()
	r := httptest.NewRequest("POST", "/oauth2/revoke", strings.NewReader("token="+token))
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	a.send(http.StatusOK, r)
}

func (a *app) wantAlive(sessions ...session) {
	a.t.Helper()
	for _, s := range sessions {
		for _, token := range []string{s.access, a.refresh(s).access} {
			if got := string(a.want(http.StatusOK, "GET", "/hello", token)); got != "hello "+s.user+"\n" {
				a.t.Errorf("%s is greeted with %q", s.user, got)
			}
		}
	}
}

func (a *app) wantEnded(sessions ...session) {
	a.t.Helper()
	for _, s := range sessions {
		a.want(http.StatusUnauthorized, "GET", "/hello", s.access)
		a.want(http.StatusUnauthorized, "POST", "/refresh", s.refresh)
	}
}
