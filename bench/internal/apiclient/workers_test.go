package apiclient_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rescind/bench/internal/apiclient"
	"rescind/bench/internal/apitest"
)

// stickyWorkers is an API with two URLs, each of which gives every new connection to its next worker. Its session is a
// cookie.
type stickyWorkers struct {
	renewsCookie bool // Each check sets a new cookie.
	refusesReuse bool // An outdated cookie is refused.
	endsOnReuse  bool // That refusal also ends the session.

	mu               sync.Mutex   // mu lets only one check at a time use and renew the cookie.
	original, latest atomic.Value // These are the session's first and last cookies.

	isLoggedOut atomic.Bool
	checks      [2 * apiclient.BalancerConnections]atomic.Int64 // These are the checks that each worker has got.
	hasOriginal [2 * apiclient.BalancerConnections]atomic.Bool  // Each worker notes a check with the first cookie.
}

func (s *stickyWorkers) worker(i int) http.Handler {
	renew := func(w http.ResponseWriter) string {
		cookie := rand.Text()
		s.latest.Store(cookie)
		apitest.SetCookies(w, "session="+cookie)
		return cookie
	}
	login := func(w http.ResponseWriter, _ *http.Request) {
		s.isLoggedOut.Store(false)
		s.original.Store(renew(w))
	}
	return apitest.Routes(login, http.NotFound, func(w http.ResponseWriter, r *http.Request) bool {
		s.checks[i].Add(1)
		time.Sleep(time.Millisecond) // No request then overtakes another, and opens a second connection of its pool.

		s.mu.Lock()
		defer s.mu.Unlock()
		cookie := apitest.CookieOf(r, "session")
		if cookie == s.original.Load() {
			s.hasOriginal[i].Store(true)
		}
		if s.refusesReuse && cookie != s.latest.Load() {
			s.isLoggedOut.CompareAndSwap(false, s.endsOnReuse)
			return false
		}
		if s.renewsCookie {
			renew(w)
		}
		return !s.isLoggedOut.Load()
	})
}

func (s *stickyWorkers) open(t *testing.T) *apiclient.Client {
	var workers []http.Handler
	for i := range s.checks {
		workers = append(workers, s.worker(i))
	}
	d := apitest.Serve(t, workers...)
	d.URLs = "http://first,http://second"
	d.TokenFrom = "cookie:session"

	var connections [2]atomic.Int64
	dial := d.Dial
	d.Dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
		url := map[string]int64{"first:80": 0, "second:80": 1}[addr]
		turn := connections[url].Add(1) % apiclient.BalancerConnections
		return dial(ctx, network, fmt.Sprintf("replica%d:80", 1+url*apiclient.BalancerConnections+turn))
	}
	return apitest.Open(t, d)
}

// expectAllChecked fails unless every worker has got a check since the last call.
func (s *stickyWorkers) expectAllChecked(t *testing.T, step string) {
	t.Helper()
	missed := 0
	for i := range s.checks {
		if s.checks[i].Swap(0) == 0 {
			missed++
		}
	}
	if missed > 0 {
		t.Errorf("%s misses %d of %d workers", step, missed, len(s.checks))
	}
}

func TestEveryConnectionIsWarmedAndCheckedAgain(t *testing.T) {
	for name, api := range map[string]*stickyWorkers{
		"a fixed cookie":                {},
		"a cookie that checks renew":    {renewsCookie: true},
		"a cookie that works only once": {renewsCookie: true, refusesReuse: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				client := api.open(t)
				token, err := client.Acquire(t.Context(), client.Replicas[0], 1)
				if err != nil {
					t.Fatal(err)
				}

				if err := client.WarmWorkers(t.Context(), token); err != nil {
					t.Fatal(err)
				}
				api.expectAllChecked(t, "the warm-up")
				for i := range api.hasOriginal {
					if !api.refusesReuse && !api.hasOriginal[i].Load() {
						t.Fatalf("worker %d has not seen the cookie that the thief sends after the logout", i)
					}
				}

				api.isLoggedOut.Store(true)
				if err := client.SeeRefused(t.Context(), token); err != nil {
					t.Fatal(err)
				}
				api.expectAllChecked(t, "the final check")
			})
		})
	}
}

func TestASessionThatEndsOnAnOutdatedCookieIsReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		api := &stickyWorkers{renewsCookie: true, refusesReuse: true, endsOnReuse: true}
		d := apitest.Serve(t, api.worker(0))
		d.TokenFrom = "cookie:session"
		client := apitest.Open(t, d)

		token, err := client.Acquire(t.Context(), client.Replicas[0], 1)
		if err == nil {
			err = client.WarmWorkers(t.Context(), token)
		}
		if err != nil {
			t.Error(err)
		}
	})
}

func TestASessionThatEndsOnAMissingCookieIsReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		api := new(apitest.API)
		login := func(w http.ResponseWriter, _ *http.Request) { apitest.SetCookies(w, "s="+api.Issue(), "key=k") }
		logout := func(_ http.ResponseWriter, r *http.Request) { api.End(apitest.CookieOf(r, "s")) }
		needsBoth := func(w http.ResponseWriter, r *http.Request) bool {
			if apitest.CookieOf(r, "key") == "" {
				logout(w, r)
			}
			return api.IsLive(apitest.CookieOf(r, "s"))
		}
		if err := useRoutes(t, apitest.Serve(t, apitest.Routes(login, logout, needsBoth))); err != nil {
			t.Error(err)
		}
	})
}
