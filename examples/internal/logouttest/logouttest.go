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
	ctx context.Context, secret []byte, password string, now func() time.Time,
) (handler http.Handler, closeApp func() error)

const (
	password   = "the password"
	emptyUntil = "RESCIND_STORE_EMPTY_UNTIL"
)

// Run logs out in each way, and checks which tokens still work. It also counts the lines that add logout.
func Run(t *testing.T, newApp NewApp) {
	t.Setenv("RESCIND_CLUSTER_ALONE", "true") // The test may run on a platform such as Kubernetes.
	source, err := os.ReadFile("main.go")
	if n := strings.Count(string(source), " // +\n"); err != nil || n == 0 || n > 20 {
		t.Errorf("%d lines add logout, error %v", n, err)
	}

	t.Run("one device", func(t *testing.T) {
		a := start(t, newApp)
		phone, laptop := a.login("ada"), a.login("ada")
		refreshed := a.refresh(phone)
		a.want(http.StatusOK, "POST", "/logout", phone.access)
		a.wantEnded(phone, refreshed)
		a.wantAlive(laptop, a.login("ada"))
	})
	t.Run("everywhere", func(t *testing.T) {
		a := start(t, newApp)
		phone, laptop, other := a.login("ada"), a.login("ada"), a.login("bob")
		refreshed := a.refresh(laptop)
		a.want(http.StatusOK, "POST", "/logout-everywhere", phone.access)
		a.wantEnded(phone, laptop, refreshed)
		a.wantAlive(other)
		a.now = time.Now()
		a.wantAlive(a.login("ada"))
	})
	t.Run("total restart", func(t *testing.T) {
		a := start(t, newApp)
		phone := a.login("ada")
		a.want(http.StatusOK, "POST", "/logout", phone.access)
		a.restart()
		a.wantEnded(phone)
		a.wantAlive(a.login("ada"))
	})
}

// app is a running example, whose clock the test sets.
type app struct {
	t        *testing.T
	newApp   NewApp
	secret   []byte
	handler  http.Handler
	closeApp func() error
	now      time.Time
}

// session holds the tokens of one device. gin-jwt refreshes the access token itself.
type session struct{ user, access, refresh string }

// start runs the example as a first deployment, so that it accepts tokens from a clock that is a minute behind.
func start(t *testing.T, newApp NewApp) *app {
	t.Setenv(emptyUntil, time.Now().Add(time.Hour).Format(time.RFC3339))
	a := &app{t: t, newApp: newApp, secret: []byte(rand.Text() + rand.Text()), now: time.Now().Add(-time.Minute)}
	a.open()
	t.Cleanup(a.close)
	a.want(http.StatusUnauthorized, "GET", "/hello", "")
	return a
}

// restart replaces the example's only replica after the first deployment is over.
func (a *app) restart() {
	a.close()
	a.t.Setenv(emptyUntil, time.Now().Add(-time.Hour).Format(time.RFC3339))
	a.open()
	a.now = time.Now()
}

func (a *app) open() {
	a.handler, a.closeApp = a.newApp(a.t.Context(), a.secret, password, func() time.Time { return a.now })
}

func (a *app) close() {
	if err := a.closeApp(); err != nil {
		a.t.Error(err)
	}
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
