package main

import (
	"crypto/rand"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/guard"
	"rescind/guard/followguard"
)

var secret = []byte("a secret of 32 bytes, for this test only")

// newGuard returns a real guard that follows nobody. Logouts and bans work in its own list.
func newGuard(t *testing.T) *guard.Guard {
	t.Setenv("RESCIND_CLUSTER_FOLLOW", "none")
	g, err := followguard.Open(t.Context(), guard.Config{Secret: secret})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { g.Close() })
	return g
}

// logIn stands in for the login service.
func logIn(t *testing.T, user string) string {
	now := time.Now()
	claims := jwt.MapClaims{"sub": user, "sid": rand.Text(), "iat": now.Unix(), "exp": now.Add(time.Hour).Unix()}
	raw, err := jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString(secret)
	if err != nil {
		t.Fatal(err)
	}
	return raw
}

func getOrders(handler http.Handler, token string) *httptest.ResponseRecorder {
	request := httptest.NewRequest("GET", "/orders", nil)
	request.Header.Set("Authorization", "Bearer "+token)
	answer := httptest.NewRecorder()
	handler.ServeHTTP(answer, request)
	return answer
}

func TestOrdersUntilTheLogout(t *testing.T) {
	g := newGuard(t)
	handler := routes(g)
	bob := logIn(t, "bob")
	if got := getOrders(handler, bob).Body.String(); got != "the orders of bob\n" {
		t.Errorf("before the logout, the answer is %q", got)
	}

	if err := g.LogoutToken(t.Context(), bob); err != nil {
		t.Fatal(err)
	}
	if got := getOrders(handler, bob).Code; got != http.StatusUnauthorized {
		t.Errorf("after the logout, the status is %d", got)
	}
}

func TestBannedUserGetsNoOrders(t *testing.T) {
	g := newGuard(t)
	if err := g.Suspend(t.Context(), "eve"); err != nil {
		t.Fatal(err)
	}
	if got := getOrders(routes(g), logIn(t, "eve")).Code; got != http.StatusUnauthorized {
		t.Errorf("the status is %d", got)
	}
}
