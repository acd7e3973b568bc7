package sessions_test

import (
	"crypto/rand"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/guard/sessions"
)

// ownToken returns a token as an application mints it.
func ownToken(user string) string {
	now := time.Now().Unix()
	claims := jwt.MapClaims{"sub": user, "sid": rand.Text(), "jti": rand.Text(), "iat": now, "exp": now + 900}
	return must(jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString(secret))
}

// protectedRequest returns a function that sends a request with the token to a protected route.
func (a app) protectedRequest(raw string) func() {
	handler := a.guard.Protect(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	w := httptest.NewRecorder()
	r := httptest.NewRequest(http.MethodGet, "/", nil)
	r.Header.Set("Authorization", "Bearer "+raw)
	return func() {
		if handler.ServeHTTP(w, r); w.Code != http.StatusOK {
			a.t.Fatal(w.Code, w.Body)
		}
	}
}

// allocationsOf first lets the guard's goroutines finish what the first request starts, because AllocsPerRun counts
// the allocations of the whole process.
func allocationsOf(request func()) float64 {
	request()
	synctest.Wait()
	return testing.AllocsPerRun(100, request)
}

func TestRequestAllocatesNoMoreThanWithAnOwnToken(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		a := newApp(t, sessions.Config{})
		wantNil(t, a.ForceRefresh(t.Context(), "bob")) // Checks skip that lookup while the list has no such record.

		own := allocationsOf(a.protectedRequest(ownToken("ada")))
		ofSession := allocationsOf(a.protectedRequest(a.login("ada").AccessToken))
		if ofSession > own {
			t.Errorf("a request allocates %v times, and %v times with the application's own token", ofSession, own)
		}
	})
}
