package apiwindow

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rescind/bench/internal/apiclient"
	"rescind/bench/internal/apitest"
	"rescind/bench/internal/report"
)

// refreshingAPI gives each refresh token once in JSON, and once in a cookie. A refresh consumes it. With a token, all
// others of its kind end.
type refreshingAPI struct {
	access, refresh apitest.API
	cookiePath      string
	afterLogout     http.Handler // If it is set, this handler serves the refreshes after the first logout.
}

func (a *refreshingAPI) issue(w http.ResponseWriter, r *http.Request) {
	refresh := a.refresh.Issue()
	apitest.SetCookies(w, "refresh="+refresh+"; Path="+a.cookiePath)
	fmt.Fprintf(w, `{%q:{"access":%q},"refresh":%q}`, r.URL.Path[1:], a.access.Issue(), refresh)
}

func (a *refreshingAPI) serve(t *testing.T) apiclient.Description {
	a.access.EndsAll = true
	a.refresh.EndsAll = true
	logout := func(w http.ResponseWriter, r *http.Request) {
		a.access.EndBearer(w, r)
		if token := cmp.Or(apitest.CookieOf(r, "refresh"), r.FormValue("token")); token != "" {
			a.refresh.End(token)
		}
	}
	mux := apitest.Routes(a.issue, logout, func(_ http.ResponseWriter, r *http.Request) bool {
		return a.access.IsLive(apitest.BearerOf(r))
	})
	mux.HandleFunc("POST /again", func(w http.ResponseWriter, r *http.Request) {
		switch token := apitest.CookieOf(r, "refresh"); {
		case apitest.BearerOf(r) != "" && apitest.BearerOf(r) != token:
			t.Error("the refresh has got the access token")
		case a.afterLogout != nil && a.access.Logouts() > 0:
			a.afterLogout.ServeHTTP(w, r)
		case a.refresh.IsLive(token):
			a.refresh.End(token)
			a.issue(w, r)
		default:
			w.WriteHeader(http.StatusBadRequest)
		}
	})

	d := apitest.Serve(t, mux, mux)
	d.Headers = []string{"Authorization: Bearer {token}"}
	d.Refresh = "POST /again"
	return d
}

func TestTheRefreshToken(t *testing.T) {
	inVirtualTime(t, "outlives a logout that its cookie does not reach", func(t *testing.T) {
		r, err := measureAPI(t, (&refreshingAPI{cookiePath: "/again"}).serve(t), fewLogouts)
		expectFigure(t, r, "api.renewed", 4, 4)
		expectText(t, fmt.Sprint(err), "the refresh token outlives the logout")
		expectText(t, r.Text(), "access token alone; a thief who refreshes keeps access")
	})
	inVirtualTime(t, "ends by its cookie", func(t *testing.T) {
		r := mustMeasure(t, (&refreshingAPI{cookiePath: "/"}).serve(t), fewLogouts)
		expectFigure(t, r, "api.renewed", 0, 0)
		expectText(t, r.Conclusion, "the refresh token was refused.")
	})
	inVirtualTime(t, "ends by the logout's body", func(t *testing.T) {
		d := (&refreshingAPI{cookiePath: "/again"}).serve(t)
		d.Logout = "POST /logout token={json:refresh}"
		d.RefreshHeaders = []string{"Authorization: Bearer {json:refresh}"}
		expectFigure(t, mustMeasure(t, d, oneLogout), "api.renewed", 0, 0)
	})
	inVirtualTime(t, "is named if it was not tried", func(t *testing.T) {
		d := new(refreshingAPI).serve(t)
		d.Refresh = ""
		expectText(t, mustMeasure(t, d, oneLogout).Conclusion, "the refresh token (json:refresh) was not tried")
	})
	inVirtualTime(t, "must work before a logout", func(t *testing.T) {
		api := new(refreshingAPI)
		d := api.serve(t)
		d.Refresh = "POST /misspelt"
		_, err := measureOnce(t, d)
		expectText(t, fmt.Sprint(err, "; logouts: ", api.access.Logouts()), "must work before a logout", "logouts: 0")
	})
	inVirtualTime(t, "gives a working token once the logout's second is over", func(t *testing.T) {
		api := new(refreshingAPI)
		nextSecond := time.Now().Add(time.Second)
		api.afterLogout = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if time.Now().Before(nextSecond) {
				fmt.Fprint(w, apitest.NewJWT())
			} else {
				api.issue(w, r)
			}
		})
		d := api.serve(t)
		d.URLs = "http://replica1"
		r, _ := measureOnce(t, d)
		expectFigure(t, r, "api.renewed", 1, 1)
	})
	for status, want := range map[int]string{
		429: "gets no verdict", 500: "gets no verdict", 503: "gets no verdict", 403: "must work before a logout",
	} {
		inVirtualTime(t, fmt.Sprint("has not ended if every refresh gets ", status), func(t *testing.T) {
			_, err := measureOnce(t, (&refreshingAPI{afterLogout: apitest.Answering(status)}).serve(t))
			expectText(t, fmt.Sprint(err), want)
		})
	}
}

// cachingWorker accepts a token for a while after it has first seen it live, unless it has served the logout.
func cachingWorker(api *apitest.API, keeps time.Duration) http.Handler {
	var cache sync.Map
	logout := func(w http.ResponseWriter, r *http.Request) {
		api.EndBearer(w, r)
		cache.Delete(apitest.BearerOf(r))
	}
	return apitest.Routes(api.Replica(0).ServeHTTP, logout, func(_ http.ResponseWriter, r *http.Request) bool {
		token := apitest.BearerOf(r)
		if api.IsLive(token) {
			cache.LoadOrStore(token, time.Now())
			return true
		}
		seen, isCached := cache.Load(token)
		return isCached && time.Since(seen.(time.Time)) < keeps
	})
}

func TestANamedURLMayBeSeveralWorkers(t *testing.T) {
	for name, s := range map[string]Schedule{
		"one logout at a time": fewLogouts,
		"overlapping logouts":  {Rate: 1000, Duration: 3 * ms, Overlap: true},
	} {
		inVirtualTime(t, name, func(t *testing.T) {
			api := new(apitest.API)
			d := apitest.Serve(t, api.Replica(0), cachingWorker(api, 200*ms))
			d.URLs = "http://replica1,http://workers"
			d.Logout = "POST http://replica1/logout"

			var connections atomic.Int64
			dial := d.Dial
			d.Dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
				if strings.HasPrefix(addr, "workers") && connections.Add(1)%4 == 0 {
					return dial(ctx, network, "replica2:80")
				}
				return dial(ctx, network, "replica1:80")
			}

			r := mustMeasure(t, d, s)
			expectWindow(t, r, 150, 204)
			expectText(t, r.Text(), "counts as several workers", "the true window may be longer")
		})
	}
}

// Each check takes 10 ms, so a warm-up takes 80 ms of the second for which a worker caches the token.
func TestAWarmUpIsSkippedOrReported(t *testing.T) {
	measureBehindOneURL := func(t *testing.T, api *apitest.API, workers http.Handler) *report.Result {
		slow := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			time.Sleep(10 * ms)
			workers.ServeHTTP(w, r)
		})
		d := apitest.Serve(t, apitest.With(api.Replica(0), "/me", slow))
		return mustMeasure(t, d, Schedule{Rate: 1, Duration: 10 * time.Second})
	}

	inVirtualTime(t, "one worker is warmed only before the first logout", func(t *testing.T) {
		api := new(apitest.API)
		r := measureBehindOneURL(t, api, cachingWorker(api, time.Second))

		expectFigure(t, r, "api.window.p50", 989, 1000)
		if strings.Contains(r.Text(), "To reach all workers") {
			t.Error(r.Text())
		}
	})
	inVirtualTime(t, "several workers are warmed before each", func(t *testing.T) {
		api := new(apitest.API)
		r := measureBehindOneURL(t, api, inTurn(api.Replica(0), cachingWorker(api, time.Second)))
		expectText(t, r.Text(), "To reach all workers", "tokens for 80 ms")
	})
}

func TestAVariantThatPassesDoesNotHideWorkers(t *testing.T) {
	s := newSighting()
	for i, way := range []string{"", "only cookie:s", ""} {
		if s.state().passedAfterRefusal {
			t.Fatalf("the URL is mixed after %d answers", i)
		}
		at := time.Unix(int64(i), 0)
		s.record(apiclient.Answer{Status: http.StatusOK, Way: way, Sent: at, Received: at})
	}
	if !s.state().passedAfterRefusal {
		t.Error("the token has passed after its refusal, and the URL is not mixed")
	}
}

func TestABlockIsNoLogout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		api := new(apitest.API)
		blockEnds := time.Now().Add(time.Second)
		limited := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if api.Logouts() > 0 && time.Now().Before(blockEnds) {
				w.WriteHeader(http.StatusForbidden)
				return
			}
			api.Replica(apitest.Never).ServeHTTP(w, r)
		})

		r, err := measureOnce(t, apitest.Serve(t, apitest.With(api.Replica(0), "/me", limited)))
		expectText(t, fmt.Sprint(err), "a logged-out token works again")
		expectText(t, r.Conclusion, "failed: a logged-out token works again at http://replica1")
		expectText(t, r.Text(), "The thief held")
		if _, exists := r.Figures["api.window.max"]; exists {
			t.Error("the result has a window")
		}
	})
}

func TestTheSummaryCountsRareSurvivors(t *testing.T) {
	d := apitest.Serve(t, http.NotFoundHandler(), http.NotFoundHandler())
	quick := Trial{Windows: []time.Duration{2 * ms}, Refused: 2 * ms}
	slow := Trial{Windows: []time.Duration{90 * ms}, Refused: 90 * ms, HasOutlivedAnswer: true}
	expectText(t, New(apitest.Open(t, d), testTimeout).Summary(Trials{quick, slow, quick}),
		"after the answer to 1 of 3 logouts, for up to 90 ms. Typically, every replica refused it within 2 ms")
}

func TestANewTokenFromACheckIsNamed(t *testing.T) {
	for _, isNew := range []bool{true, false} {
		inVirtualTime(t, fmt.Sprint("new: ", isNew), func(t *testing.T) {
			api := new(apitest.API)
			accepts := func(w http.ResponseWriter, r *http.Request) bool {
				w.Header().Set("X-Token", apitest.BearerOf(r))
				if isNew {
					w.Header().Set("X-Token", apitest.NewJWT())
				}
				return api.IsLive(apitest.BearerOf(r))
			}
			d := apitest.Serve(t, apitest.Routes(api.Replica(0).ServeHTTP, api.EndBearer, accepts))

			verdict := mustMeasure(t, d, oneLogout).Conclusion
			if strings.Contains(verdict, "(header:X-Token) was not tried") != isNew {
				t.Error(verdict)
			}
		})
	}
}
