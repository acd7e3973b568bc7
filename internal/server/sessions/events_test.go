package sessions_test

import (
	"bufio"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rescind"
	"rescind/internal/base/problem"
	"rescind/internal/testing/apitest"
)

// streamOf returns the events of a stream, read until the server ends it. meanwhile is
// called once the stream stands.
func streamOf(t *testing.T, r *apitest.Rig, path, raw string, meanwhile func()) (events []string) {
	t.Helper()
	client := apitest.ServeInMemory(t, r.API.NewServer("", r.API.Handler()))
	req, err := http.NewRequestWithContext(t.Context(), "GET", "http://node"+path, nil)
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Authorization", "Bearer "+raw)
	resp, err := client.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != 200 || resp.Header.Get("Content-Type") != "text/event-stream" {
		t.Fatalf("status %d, %v", resp.StatusCode, resp.Header)
	}
	go meanwhile()
	lines := bufio.NewScanner(resp.Body)
	for lines.Scan() {
		if s := lines.Text(); s != "" && !strings.HasPrefix(s, ":") {
			events = append(events, s)
		}
	}
	if lines.Err() != nil {
		t.Errorf("the stream breaks off: %v", lines.Err())
	}
	return events
}

// TestSessionEvents: a bearer's stream outlives the time-outs of the server and ends with
// the token, in the moment in which the node knows.
func TestSessionEvents(t *testing.T) {
	const later = 10 * time.Minute
	for name, c := range map[string]struct {
		end   func(*apitest.Rig)
		after time.Duration
		want  []string
	}{
		"session revoked": {
			func(r *apitest.Rig) {
				r.Node.RevokeForEver(rescind.Key{Scope: rescind.ScopeSID, Issuer: apitest.Issuer, ID: "session-1"})
			},
			later, []string{"event: revoked", `data: {"reason":"the token has been revoked"}`},
		},
		"another session revoked": {
			func(r *apitest.Rig) {
				r.Node.RevokeForEver(rescind.Key{Scope: rescind.ScopeSID, Issuer: apitest.Issuer, ID: "session-2"})
			},
			time.Hour + rescind.MaxLeeway/2, []string{"event: expired", `data: {"reason":"the token has expired"}`},
		},
		"node closes": {func(r *apitest.Rig) { r.API.Drain() }, later, nil},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r, begin := apitest.New(t), time.Now()
				got := streamOf(t, r, "/v1/session/events", apitest.AccessToken(t), func() {
					time.Sleep(later)
					c.end(r)
				})
				if took := time.Since(begin); !slices.Equal(got, c.want) || took != c.after {
					t.Errorf("after %v the events are %q, want %q after %v", took, got, c.want, c.after)
				}
				if len(r.Node.Watches) != 0 {
					t.Error("the token is still watched")
				}
			})
		})
	}
}

func TestSessionPoll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, begin := apitest.New(t), time.Now()
		poll := func() int {
			return r.Do("GET", "/v1/session/events?timeout=30", apitest.AccessToken(t), "", "").Code
		}
		if got := poll(); got != http.StatusNoContent || time.Since(begin) != 30*time.Second {
			t.Errorf("status %d after %v", got, time.Since(begin))
		}
		time.AfterFunc(10*time.Second, func() {
			r.Node.RevokeForEver(rescind.Key{Scope: rescind.ScopeSub, Issuer: apitest.Issuer, ID: "alice"})
		})
		if got := poll(); got != http.StatusUnauthorized || time.Since(begin) != 40*time.Second {
			t.Errorf("after the logout: status %d after %v", got, time.Since(begin))
		}
		if got := poll(); got != http.StatusUnauthorized || time.Since(begin) != 40*time.Second {
			t.Errorf("a token that is over already: status %d after %v", got, time.Since(begin))
		}
	})
}

func TestStreamWatchesFurtherTokens(t *testing.T) {
	for name, c := range map[string]struct {
		mint   func(testing.TB, ...any) string
		claims []any
		life   time.Duration
		want   int
	}{
		"revoked":             {apitest.AccessToken, []any{"sub", "bob"}, time.Hour, 401},
		"a refresh token":     {apitest.RefreshToken, []any{"sub", "bob"}, time.Hour, 401},
		"another audience":    {apitest.AccessToken, []any{"sub", "bob", "aud", "other"}, time.Hour, 401},
		"expires":             {apitest.AccessToken, []any{"sub", "carol"}, -rescind.MaxLeeway/2 + 5*time.Second, 204},
		"of a foreign issuer": {apitest.AccessToken, []any{"sub", "bob", "iss", "other"}, time.Hour, 204},
	} {
		synctest.Test(t, func(t *testing.T) {
			r, begin := apitest.New(t, withPlaces), time.Now()
			times := []any{"iat", begin.Add(-time.Hour).Unix(), "exp", begin.Add(c.life).Unix()}
			req := httptest.NewRequest("GET", "/v1/session/events?timeout=30", nil)
			req.Header.Set("Authorization", "Bearer "+apitest.AccessToken(t))
			req.Header.Set("Cookie", "jwt="+c.mint(t, append(times, c.claims...)...))
			time.AfterFunc(10*time.Second, func() {
				r.Node.RevokeForEver(rescind.Key{Scope: rescind.ScopeSub, Issuer: apitest.Issuer, ID: "bob"})
			})
			if got, took := r.Send(req), time.Since(begin); got.Code != c.want || took < 10*time.Second {
				t.Errorf("%s: status %d after %v: %s", name, got.Code, took, got.Body)
			}
			if len(r.Node.Watches) != 0 {
				t.Errorf("%s: a token is still watched", name)
			}
		})
	}
}

func TestSessionEventsRefuse(t *testing.T) {
	r := apitest.New(t)
	apitest.WantStatus(t, r.Do("GET", "/v1/session/events", "", "", ""), http.StatusUnauthorized)
	apitest.WantStatus(t, r.Do("GET", "/v1/session/events", apitest.RefreshToken(t), "", ""), http.StatusUnauthorized)
	apitest.WantStatus(t, r.Do("HEAD", "/v1/session/events", apitest.AccessToken(t), "", ""), http.StatusOK)
	apitest.WantProblem(t, r.Do("GET", "/v1/session/events?timeout=2m", apitest.AccessToken(t), "", ""),
		problem.InvalidField, "timeout")
	apitest.WantProblem(t, r.Do("GET", "/v1/session/events?tiemout=2", apitest.AccessToken(t), "", ""),
		problem.InvalidField, "tiemout")
	r.Node.Verdict = rescind.Unknown
	apitest.WantProblem(t, r.Do("GET", "/v1/session/events", apitest.AccessToken(t), "", ""), problem.CannotKnow, "")
}
