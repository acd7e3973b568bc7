package main

import (
	"crypto/rand"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"rescind/examples/internal/demo"
	"rescind/guard"
	"rescind/rescindtest"
)

func newGuard(t *testing.T, cfg guard.Config) (*guard.Guard, *rescindtest.Node) {
	t.Helper()
	node := rescindtest.NewNode(time.Now)
	t.Cleanup(func() { node.Close() })
	g, err := guard.New(t.Context(), node, cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { g.Close() })
	return g, node
}

// gin-jwt acts on the first place of TokenLookup that has a token, so the guard must follow every change of that list.
func TestGuardFollowsTokenLookup(t *testing.T) {
	setters := map[string]func(r *http.Request, raw string){
		"header: Authorization": func(r *http.Request, raw string) { r.Header.Set("Authorization", "Bearer "+raw) },
		"header:X-Token":        func(r *http.Request, raw string) { r.Header.Set("X-Token", "Bearer "+raw) },
		"cookie: jwt":           func(r *http.Request, raw string) { r.Header.Set("Cookie", "jwt="+raw) },
		"query: token":          func(r *http.Request, raw string) { r.URL.RawQuery = "token=" + raw },
	}
	defer func(old string) { tokenLookup = old }(tokenLookup)

	for first, setFirst := range setters {
		for second, setSecond := range setters {
			if first == second {
				continue
			}
			tokenLookup = first + ", " + second
			t.Run(tokenLookup, func(t *testing.T) {
				s := startSite(t)
				want := func(status int, method, path, inFirst, inSecond string) {
					t.Helper()
					r := httptest.NewRequest(method, path, nil)
					if inFirst != "" {
						setFirst(r, inFirst)
					}
					setSecond(r, inSecond)
					s.want(t, status, r)
				}

				ended, valid := s.login(t), s.login(t)
				want(http.StatusOK, "GET", "/hello", "", ended)
				want(http.StatusOK, "POST", "/logout", "", ended)
				want(http.StatusUnauthorized, "GET", "/hello", "", ended)
				want(http.StatusUnauthorized, "GET", "/hello", ended, valid)
				want(http.StatusUnauthorized, "GET", "/hello", valid, ended)
				want(http.StatusUnauthorized, "POST", "/refresh", ended, valid)
				want(http.StatusOK, "POST", "/refresh", "", valid)
			})
		}
	}
}

func TestPlaceThatTheGuardCannotRead(t *testing.T) {
	for _, place := range []string{"form:token", "param:token"} {
		if _, err := placesOf("header: Authorization, " + place); err == nil || !strings.Contains(err.Error(), place) {
			t.Errorf("%s gives the error %v", place, err)
		}
	}
}

// site is the example without a listener.
type site struct{ http.Handler }

func startSite(t *testing.T) site {
	app := demo.App{
		Secret:        []byte(rand.Text() + rand.Text()),
		CheckPassword: func(name, _ string) (string, bool) { return name, true },
		Now:           time.Now,
		Greet:         func(user string) string { return user },
	}
	g, _ := newGuard(t, guardConfig(app.Secret))
	return site{Handler: newServer(g, app).(*http.Server).Handler}
}

func (s site) want(t *testing.T, status int, r *http.Request) []byte {
	t.Helper()
	w := httptest.NewRecorder()
	s.ServeHTTP(w, r)
	if w.Code != status {
		t.Fatalf("%s answers %d, want %d: %s", r.URL.Path, w.Code, status, w.Body)
	}
	return w.Body.Bytes()
}

func (s site) login(t *testing.T) string {
	t.Helper()
	r := httptest.NewRequest("POST", "/login", nil)
	r.SetBasicAuth("ada", "the password")
	var answer struct{ Token string }
	if err := json.Unmarshal(s.want(t, http.StatusOK, r), &answer); err != nil {
		t.Fatal(err)
	}
	return answer.Token
}
