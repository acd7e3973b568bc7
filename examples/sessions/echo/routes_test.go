package echo

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rescind/guard"
	"rescind/guard/sessions"
	"rescind/rescindtest"
)

func TestDevices(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := start(t)
		c.want(http.StatusUnauthorized, "POST /login", anonymous, "user=ada&password=wrong")
		c.want(http.StatusUnauthorized, "GET /devices", anonymous, "")
		laptop := c.logIn("ada")
		phone := c.logIn("ada")
		tablet := c.logIn("ada")

		c.want(http.StatusNotFound, "DELETE /devices/"+phone.SessionID, c.logIn("bob"), "")
		c.want(http.StatusNoContent, "DELETE /devices/"+phone.SessionID, laptop, "")
		c.wantEnded(phone)
		devices := decode[[]sessions.Session](t, c.want(http.StatusOK, "GET /devices", laptop, ""))
		if len(devices) != 2 || devices[0].ID != tablet.SessionID {
			t.Errorf("got the devices %v, want the tablet and the laptop", devices)
		}

		c.want(http.StatusNoContent, "DELETE /devices", laptop, "")
		c.wantEnded(tablet)
		c.want(http.StatusNoContent, "POST /logout", c.refresh(laptop), "")
		c.wantEnded(laptop)
	})
}

func TestRoleChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := start(t)
		bob := c.logIn("bob")
		c.want(http.StatusForbidden, "PUT /users/bob/role", bob, "role=admin")

		c.want(http.StatusNoContent, "PUT /users/bob/role", c.logIn("ada"), "role=editor")
		c.want(http.StatusUnauthorized, "GET /me", bob, "")
		if me := decode[caller](t, c.want(http.StatusOK, "GET /me", c.refresh(bob), "")); me.Role != "editor" {
			t.Errorf("the role after the refresh is %q", me.Role)
		}
	})
}

// roles holds the role of each user.
type roles map[string]string

func (roles) HasPassword(_ context.Context, _, password string) bool { return password == "right" }

func (r roles) Claims(_ context.Context, user string) (map[string]any, error) {
	return map[string]any{"role": r[user]}, nil
}

func (r roles) SetRole(_ context.Context, user, role string) error {
	r[user] = role
	return nil
}

var anonymous sessions.Tokens

type client struct {
	t      *testing.T
	router http.Handler
}

// start needs no database, because the node of package rescindtest keeps the sessions in memory.
func start(t *testing.T) client {
	g, err := guard.New(t.Context(), rescindtest.NewNode(time.Now), guard.Config{
		Secret:   []byte(rand.Text() + rand.Text()),
		Lifetime: 24 * time.Hour,
		Logger:   slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { g.Close() })

	router, err := NewRouter(t.Context(), g, roles{"ada": "admin", "bob": "reader"})
	if err != nil {
		t.Fatal(err)
	}
	return client{t: t, router: router}
}

func (c client) want(status int, route string, as sessions.Tokens, form string) []byte {
	c.t.Helper()
	method, path, _ := strings.Cut(route, " ")
	r := httptest.NewRequest(method, path, strings.NewReader(form))
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	if as != anonymous {
		r.Header.Set("Authorization", "Bearer "+as.AccessToken)
	}

	w := httptest.NewRecorder()
	c.router.ServeHTTP(w, r)
	if w.Code != status {
		c.t.Fatalf("%s answers %d, want %d", route, w.Code, status)
	}
	return w.Body.Bytes()
}

func (c client) logIn(user string) sessions.Tokens {
	c.t.Helper()
	return decode[sessions.Tokens](c.t, c.want(http.StatusOK, "POST /login", anonymous, "password=right&user="+user))
}

func (c client) refresh(old sessions.Tokens) sessions.Tokens {
	c.t.Helper()
	answer := c.want(http.StatusOK, "POST /refresh", anonymous, "refresh_token="+old.RefreshToken)
	return decode[sessions.Tokens](c.t, answer)
}

func (c client) wantEnded(tokens sessions.Tokens) {
	c.t.Helper()
	c.want(http.StatusUnauthorized, "GET /me", tokens, "")
	c.want(http.StatusUnauthorized, "POST /refresh", anonymous, "refresh_token="+tokens.RefreshToken)
}

func decode[T any](t *testing.T, body []byte) (value T) {
	t.Helper()
	if err := json.Unmarshal(body, &value); err != nil {
		t.Fatal(err)
	}
	return value
}
