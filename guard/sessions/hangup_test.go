package sessions_test

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"rescind/guard/sessions"
	"rescind/internal/storage/sessionstore"
)

// endings are the ways in which a request's context ends after 100 ms.
var endings = map[error]func(context.Context) (context.Context, context.CancelFunc){
	context.DeadlineExceeded: func(ctx context.Context) (context.Context, context.CancelFunc) {
		return context.WithTimeout(ctx, 100*time.Millisecond)
	},
	context.Canceled: func(ctx context.Context) (context.Context, context.CancelFunc) {
		ctx, cancel := context.WithCancel(ctx)
		time.AfterFunc(100*time.Millisecond, cancel)
		return ctx, cancel
	},
}

func TestEndedContextGivesItsOwnError(t *testing.T) {
	waits := map[string]func(a app, isClaimsSlow *bool){
		"for Config.Claims":   func(_ app, isClaimsSlow *bool) { *isClaimsSlow = true },
		"for the next second": func(a app, _ *bool) { wantNil(a.t, a.ForceRefresh(a.t.Context(), "ada")) },
	}
	calls := map[string]func(context.Context, app, sessions.Tokens) (sessions.Tokens, error){
		"a refresh": func(ctx context.Context, a app, old sessions.Tokens) (sessions.Tokens, error) {
			return a.Refresh(ctx, old.RefreshToken)
		},
		"a login": func(ctx context.Context, a app, _ sessions.Tokens) (sessions.Tokens, error) {
			return a.Login(ctx, "ada", sessions.Options{})
		},
	}

	for want, end := range endings {
		for waitName, causeWait := range waits {
			for callName, call := range calls {
				inVirtualTime(t, func(t *testing.T) {
					var log strings.Builder
					isClaimsSlow := false
					claims := func(ctx context.Context, _ string) (map[string]any, error) {
						if !isClaimsSlow {
							return nil, nil
						}
						<-ctx.Done()
						return nil, errors.New("pq: canceling statement due to user request")
					}
					a := newApp(t, sessions.Config{Claims: claims}, loggingTo(&log))
					old := a.login("ada")
					causeWait(a, &isClaimsSlow)

					ctx, cancel := end(t.Context())
					defer cancel()
					tokens, err := call(ctx, a, old)
					answer := httptest.NewRecorder()
					a.Respond(answer, tokens, err)
					hasLoggedError := strings.Contains(log.String(), "level=ERROR")
					if err != want || answer.Code != http.StatusServiceUnavailable || hasLoggedError {
						t.Errorf("%s that waits %s gets %d and the error %v, want %v; the log has %q",
							callName, waitName, answer.Code, err, want, log.String())
					}

					isClaimsSlow = false
					a.wantLive(a.refresh(old))
				})
			}
		}
	}
}

func TestTimeoutWithinClaimsIsLogged(t *testing.T) {
	var log strings.Builder
	claims := func(context.Context, string) (map[string]any, error) { return nil, context.DeadlineExceeded }
	a := newApp(t, sessions.Config{Claims: claims}, loggingTo(&log))
	tokens, err := a.Login(t.Context(), "ada", sessions.Options{})
	a.Respond(httptest.NewRecorder(), tokens, err)
	if !strings.Contains(log.String(), "Config.Claims") {
		t.Errorf("the log has %q", log.String())
	}
}

// hangingUpStore ends a request's context as soon as its rotation is committed.
type hangingUpStore struct {
	sessionstore.Store
	hangUp func()
}

func (s hangingUpStore) Rotate(ctx context.Context, from []byte, next sessionstore.Row) (bool, error) {
	defer s.hangUp()
	return s.Store.Rotate(ctx, from, next)
}

func TestContextThatEndsAfterTheCommitFailsNothing(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		ctx, hangUp := context.WithCancel(t.Context())
		node := nodeWithRows(hangingUpStore{Store: sessionstore.NewMemory(), hangUp: hangUp})
		a := appOn(t, node, sessions.Config{})
		first := a.login("ada")
		second := a.login("ada")
		third := a.login("ada")

		time.Sleep(burstWindow)
		first, err := a.Refresh(ctx, first.RefreshToken)
		wantNil(t, err)
		wantIs(t, ctx.Err(), context.Canceled)

		wantNil(t, a.ForceRefresh(ctx, "ada"))
		wantNil(t, a.End(ctx, "ada", second.SessionID))
		wantNil(t, a.EndOthers(ctx, "ada", first.SessionID))
		wantNil(t, a.Forget(ctx, "ada"))
		a.wantEnded(first, second, third)
	})
}
