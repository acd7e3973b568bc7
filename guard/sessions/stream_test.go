package sessions_test

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"rescind/guard/sessions"
	"rescind/token"
)

func TestAStreamOutlivesRefreshesAndEndsWithItsSession(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		a := newApp(t, sessions.Config{})
		tokens := a.login("ada")
		r := httptest.NewRequestWithContext(t.Context(), "GET", "/", nil)
		r.Header.Set("Authorization", "Bearer "+tokens.AccessToken)
		cause := make(chan error, 1)
		go a.guard.Protect(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			<-r.Context().Done()
			cause <- context.Cause(r.Context())
		})).ServeHTTP(httptest.NewRecorder(), r)

		time.Sleep(2 * time.Second)
		wantNil(t, a.ForceRefresh(t.Context(), "ada"))
		a.refresh(tokens)
		time.Sleep(time.Duration(tokens.ExpiresIn)*time.Second + time.Minute)
		if len(cause) > 0 {
			t.Fatalf("the stream has ended before its session: %v", <-cause)
		}

		wantNil(t, a.End(t.Context(), "ada", tokens.SessionID))
		if err := <-cause; !errors.Is(err, token.ErrRevoked) {
			t.Errorf("the stream ends with %v, want ErrRevoked", err)
		}
	})
}
