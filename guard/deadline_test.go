package guard_test

import (
	"bytes"
	"context"
	"net/http"
	"strings"
	"testing"
	"time"

	"rescind/guard"
	"rescind/token"
)

// These tests begin 700 ms before the next second.

func TestLogoutEverywhereAnswersBeforeTheRequestsDeadline(t *testing.T) {
	for timeout, warns := range map[time.Duration]bool{500 * time.Millisecond: true, time.Second: false} {
		withGuard(t, guard.Config{}, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
			raw := mint(claims{"sub": "ada", "sid": "phone"})
			route := http.TimeoutHandler(http.HandlerFunc(g.LogoutEverywhere), timeout, "too late")

			withoutAddress := func(w http.ResponseWriter, r *http.Request) { // as behind some adaptors
				r.RemoteAddr = ""
				route.ServeHTTP(w, r)
			}

			got := call(withoutAddress, "/", raw)
			want(t, got, 200, `"ended":"user"`)
			wantErr(t, errOf(g.Check(t.Context(), raw)), token.ErrRevoked)

			_, nextLogin := g.Check(t.Context(), mint(claims{"sub": "ada", "sid": "laptop"}))
			hasWarning := strings.Contains(got.Body.String(), "again after that time")
			if hasWarning != warns || (nextLogin != nil) != warns {
				t.Errorf("within %v, the answer is %s, and the next login gets %v", timeout, got.Body, nextLogin)
			}
		})
	}
}

func TestLogoutUserOutwaitsItsDeadlineForTheNextLogin(t *testing.T) {
	for _, timeout := range []time.Duration{0, 100 * time.Millisecond} {
		withGuard(t, guard.Config{}, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
			for _, method := range []func(context.Context, string) error{g.LogoutUser, g.Reinstate} {
				ctx, cancel := context.WithTimeout(t.Context(), timeout)
				wantErr(t, method(ctx, "ada"), nil)
				cancel()
				wantErr(t, errOf(g.Check(t.Context(), mint(claims{"sub": "ada"}))), nil)
			}
		})
	}
}

func TestAPasswordRouteBehindEndWithTokenMintsAValidToken(t *testing.T) {
	withGuard(t, guard.Config{}, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
		var next string
		changePassword := http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			wantErr(t, g.LogoutUser(r.Context(), "ada"), nil)
			next = mint(claims{"sub": "ada", "sid": "new"})
		})
		protect := g.Middleware(token.EndWithToken(g.Node().(token.Watcher)))

		call(protect(changePassword).ServeHTTP, "/", mint(claims{"sub": "ada", "sid": "old"}))
		wantErr(t, errOf(g.Check(t.Context(), next)), nil)
	})
}

func TestACancelledContextLogsManyUsersOutWithoutAWait(t *testing.T) {
	withGuard(t, guard.Config{}, func(t *testing.T, g *guard.Guard, log *bytes.Buffer) {
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		began := time.Now()
		for _, user := range []string{"ada", "bob", "eve"} {
			raw := mint(claims{"sub": user})
			wantErr(t, g.LogoutUser(ctx, user), nil)
			wantErr(t, errOf(g.Check(t.Context(), raw)), token.ErrRevoked)
		}

		hasWarned := strings.Contains(log.String(), "again after that time")
		if took := time.Since(began); took > 0 || hasWarned {
			t.Errorf("the calls took %v, and logged: %s", took, log)
		}
	})
}

func TestCancellingLogoutUserEndsOnlyItsWait(t *testing.T) {
	withGuard(t, guard.Config{}, func(t *testing.T, g *guard.Guard, log *bytes.Buffer) {
		raw, began := mint(claims{"sub": "ada"}), time.Now()
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(100*time.Millisecond, cancel)

		wantErr(t, g.LogoutUser(ctx, "ada"), nil)
		wantErr(t, errOf(g.Check(t.Context(), raw)), token.ErrRevoked)
		hasWarned := strings.Contains(log.String(), "again after that time")
		if took := time.Since(began); took != 100*time.Millisecond || !hasWarned {
			t.Errorf("the call took %v, and logged: %s", took, log)
		}
	})
}
