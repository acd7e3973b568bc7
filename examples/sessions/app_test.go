package main

import (
	"crypto/rand"
	"database/sql"
	"encoding/json"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"strings"
	"testing"

	"rescind/examples/internal/logouttest"
	"rescind/guard"
	"rescind/guard/sqlguard"
	"rescind/internal/testing/sqltest"
)

const password = "correct horse"

func TestMain(m *testing.M) {
	code := m.Run()
	sqltest.StopShared()
	os.Exit(code)
}

func TestOnlyAdminsChangeRoles(t *testing.T) {
	site := startApp(t)
	ada := site.logIn("ada")
	bob := site.logIn("bob")

	site.want(http.StatusUnauthorized, "PUT /users/bob/role", "", url.Values{"role": {"admin"}})
	site.want(http.StatusForbidden, "GET /users", bob, nil)
	site.want(http.StatusForbidden, "PUT /users/ada/role", bob, url.Values{"role": {"reader"}})
	site.want(http.StatusForbidden, "PUT /users/ada/role", ada, url.Values{"role": {"reader"}})
	site.want(http.StatusBadRequest, "PUT /users/bob/role", ada, url.Values{"role": {"king"}})
	site.want(http.StatusBadRequest, "PUT /users/%00/role", ada, url.Values{"role": {"reader"}})
	site.want(http.StatusUnauthorized, "POST /login", "", url.Values{"user": {"eve"}, "password": {password}})
	site.want(http.StatusOK, "GET /me", bob, nil)
}

func TestLoginGoesOnWithTheStoredName(t *testing.T) {
	site := startApp(t)
	var me user
	check(t, json.Unmarshal(site.want(http.StatusOK, "GET /me", site.logIn("BOB"), nil), &me))
	if me.Name != "bob" {
		t.Errorf("the token names %q, whom no ban of bob reaches", me.Name)
	}
}

func TestBodiesHaveALimit(t *testing.T) {
	site := startApp(t)
	for _, path := range []string{"/login", "/phone/login", "/auth/refresh", "/auth/logout"} {
		logouttest.WantBodyLimit(t, site.handler, path)
	}
}

// site is the application, with its users and sessions in PostgreSQL.
type site struct {
	t       *testing.T
	url     string
	handler http.Handler
}

// startApp opens the guard with sqlguard, which listens on no port.
func startApp(t *testing.T, origins ...string) site {
	db, err := sql.Open("pgx", sqltest.New(t, sqltest.Postgres).URL())
	check(t, err)
	t.Cleanup(func() { db.Close() })
	users, err := openUsers(t.Context(), db, password)
	check(t, err)

	g, err := sqlguard.Open(t.Context(), guard.Config{
		Secret:         []byte(rand.Text() + rand.Text()),
		Lifetime:       lifetime,
		DB:             db,
		TrustedOrigins: origins,
		Logger:         slog.New(slog.DiscardHandler),
	})
	check(t, err)
	t.Cleanup(func() { g.Close() })
	handler, err := newApp(t.Context(), g, users, origins)
	check(t, err)

	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return site{t: t, url: strings.Replace(server.URL, "127.0.0.1", "localhost", 1), handler: handler}
}

// want sends a request without a browser, and returns the body of the answer.
func (s site) want(status int, route, accessToken string, form url.Values) []byte {
	s.t.Helper()
	method, path, _ := strings.Cut(route, " ")
	r := httptest.NewRequest(method, path, strings.NewReader(form.Encode()))
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	if accessToken != "" {
		r.Header.Set("Authorization", "Bearer "+accessToken)
	}

	w := httptest.NewRecorder()
	s.handler.ServeHTTP(w, r)
	if w.Code != status {
		s.t.Fatalf("%s answers %d, want %d", route, w.Code, status)
	}
	return w.Body.Bytes()
}

// logIn returns the access token of a new session.
func (s site) logIn(user string) string {
	s.t.Helper()
	var tokens struct {
		AccessToken string `json:"access_token"`
	}
	answer := s.want(http.StatusOK, "POST /login", "", url.Values{"user": {user}, "password": {password}})
	check(s.t, json.Unmarshal(answer, &tokens))
	return tokens.AccessToken
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
