package apiwindow

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rescind/bench/internal/apiclient"
	"rescind/bench/internal/apitest"
)

const (
	isUndone  = "failed: a request that is under way can undo the logout"
	isUntried = "a request that spans the logout was not tried"
)

// rollingSite has sessions in the cookie "s". Each check reads its session, and later saves it again.
type rollingSite struct {
	reads, saves time.Duration // A check waits this long before it reads, and then this long before it saves.
	deletes      time.Duration // A logout waits this long before it deletes.
	onlyUpdates  bool          // A check saves no session that has been deleted, so the site is sound.
	redirects    bool          // The logout redirects, and leaves the browser's cookie.
	accounts     int           // If it is set, the login refuses a higher {n}.

	sessions sync.Map
}

func (s *rollingSite) open() string {
	id := rand.Text()
	s.sessions.Store(id, true)
	return id
}

func (s *rollingSite) logIn(w http.ResponseWriter, r *http.Request) {
	var n int
	fmt.Sscan(r.FormValue("n"), &n)
	if n > s.accounts {
		w.WriteHeader(http.StatusUnauthorized)
		return
	}
	apitest.SetCookies(w, "s="+s.open())
}

func (s *rollingSite) logOut(w http.ResponseWriter, r *http.Request) {
	time.Sleep(s.deletes)
	s.sessions.Delete(apitest.CookieOf(r, "s"))
	if s.redirects {
		http.Redirect(w, r, "/", http.StatusFound)
	}
}

func (s *rollingSite) accepts(w http.ResponseWriter, r *http.Request) bool {
	id := apitest.CookieOf(r, "s")
	time.Sleep(s.reads)
	if _, exists := s.sessions.Load(id); !exists {
		return false
	}

	time.Sleep(s.saves)
	if !s.onlyUpdates {
		s.sessions.Store(id, true)
	}
	apitest.SetCookies(w, "s="+id+"; Max-Age=3600")
	return true
}

func (s *rollingSite) serve(t *testing.T, urls int) apiclient.Description {
	site := apitest.Routes(s.logIn, s.logOut, s.accepts)
	d := apitest.Serve(t, []http.Handler{site, site}[:urls]...)
	d.TokenFrom = "cookie:s"
	return d
}

func TestARequestThatSavesALoggedOutSession(t *testing.T) {
	t.Parallel()
	for name, site := range map[string]struct {
		reads, saves, deletes time.Duration
		redirects             bool
	}{
		"a usual check":           {saves: 5 * ms},
		"a quick check":           {saves: ms / 5, deletes: ms / 10},
		"a check that reads late": {reads: 10 * ms, saves: 20 * ms},
		"a check that reads last": {reads: 30 * ms, saves: 5 * ms},
		"a logout that redirects": {saves: 5 * ms, redirects: true},
	} {
		for urls := 1; urls <= 2; urls++ {
			inVirtualTime(t, fmt.Sprint(name, ", URLs: ", urls), func(t *testing.T) {
				faulty := &rollingSite{
					reads: site.reads, saves: site.saves, deletes: site.deletes, redirects: site.redirects,
				}
				r := expectLivesOn(t, faulty.serve(t, urls))
				expectText(t, r.Conclusion, isUndone, "1 ordinary logout had worked", "still worked 300ms after",
					"probably saved or cached the session again")

				faulty.onlyUpdates = true
				r = mustMeasure(t, faulty.serve(t, urls), oneLogout)
				spanned := "a request spanned 3 logouts"
				if site.reads > ms { // The logout overtakes a token's first check, so that attempt proves nothing.
					spanned = "a request spanned 2 logouts"
				}
				expectText(t, r.Text(), spanned, "never accepted after its logout's answer")
				expectFigure(t, r, "api.next_passed", 0, 0)
			})
		}
	}
}

func TestSpannedLogoutsAfterTheLastUser(t *testing.T) {
	tenLogouts := Schedule{Rate: 1, Duration: 10 * time.Second}
	serveWithFile := func(t *testing.T, site *rollingSite, lines int) apiclient.Description {
		var tokens string
		for range lines {
			tokens += site.open() + "\n"
		}
		d := site.serve(t, 2)
		d.TokenTo = "cookie:s"
		d.TokensFile = filepath.Join(t.TempDir(), "tokens.txt")
		if err := os.WriteFile(d.TokensFile, []byte(tokens), 0o600); err != nil {
			t.Fatal(err)
		}
		return d
	}

	inVirtualTime(t, "use the accounts again", func(t *testing.T) {
		d := (&rollingSite{saves: 5 * ms, accounts: 2}).serve(t, 2)
		d.LoginBody = "n={n}"
		r, _ := measureAPI(t, d, tenLogouts)
		expectText(t, r.Conclusion, isUndone, "2 ordinary logouts")
	})
	inVirtualTime(t, "get a fifth of a file", func(t *testing.T) {
		r, _ := measureAPI(t, serveWithFile(t, &rollingSite{saves: 5 * ms}, 5), tenLogouts)
		expectText(t, r.Conclusion, isUndone, "4 ordinary logouts")

		r = mustMeasure(t, serveWithFile(t, &rollingSite{onlyUpdates: true}, 10), tenLogouts)
		expectText(t, r.Text(), "median of 8 logouts", "a request spanned 2 logouts", "the rest of --tokens-file")
	})
	inVirtualTime(t, "end at a stale token", func(t *testing.T) {
		site := &rollingSite{onlyUpdates: true}
		d := serveWithFile(t, site, 10)
		tokens, err := os.ReadFile(d.TokensFile)
		if err != nil {
			t.Fatal(err)
		}
		site.sessions.Delete(strings.Fields(string(tokens))[9])
		r := mustMeasure(t, d, tenLogouts)
		expectText(t, r.Text(), "a request spanned 1 logout", "ended early: --check", "was not fully tried")
	})
	inVirtualTime(t, "are missed with a short file", func(t *testing.T) {
		r := mustMeasure(t, serveWithFile(t, &rollingSite{saves: 5 * ms}, 2), tenLogouts)
		expectText(t, r.Conclusion, isUntried)
	})
}

func TestSpannedLogoutsKeepThePaceAndTakeNewUsers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		api := new(apitest.API)
		var users sync.Map
		signUp := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if _, exists := users.LoadOrStore(r.FormValue("user"), true); exists {
				w.WriteHeader(http.StatusConflict)
			}
			fmt.Fprint(w, api.Issue())
		})
		replica := apitest.With(api.Replica(0), "/login", signUp)

		r := mustMeasure(t, apitest.Serve(t, replica, replica), Schedule{Rate: 2, Duration: 10 * time.Second})
		expectText(t, r.Text(), "median of 20 logouts", "a request spanned 6 logouts")
	})
}

func TestAFailureAmongSpannedLogoutsKeepsTheMeasurement(t *testing.T) {
	for allowed, want := range map[int]string{2: isUntried, 3: "spans the logout was not fully tried"} {
		inVirtualTime(t, fmt.Sprint(allowed, " logins"), func(t *testing.T) {
			replica := new(apitest.API).Replica(0)
			var logins []time.Time
			limited := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				logins = append(logins, time.Now())
				if len(logins) > allowed {
					w.WriteHeader(http.StatusTooManyRequests)
					return
				}
				replica.ServeHTTP(w, r)
			})
			r := mustMeasure(t, apitest.Serve(t, apitest.With(replica, "/login", limited)), oneLogout)

			expectText(t, r.Conclusion, "was never accepted", want)
			expectText(t, r.Text(), "ended early: --login", "answers 429")
			if pause := logins[2].Sub(logins[1]); pause < time.Second/time.Duration(oneLogout.Rate) {
				t.Errorf("the first spanned login came %v after the control", pause)
			}
		})
	}
}

func logoutThatClears(cache *sync.Map, api *apitest.API) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		api.EndBearer(w, r)
		cache.Delete(apitest.BearerOf(r))
	}
}

func TestAFirstCheckThatFillsACacheAfterTheLogout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		api := new(apitest.API)
		var cache sync.Map
		logout := logoutThatClears(&cache, api)
		site := apitest.Routes(api.Replica(0).ServeHTTP, logout, func(_ http.ResponseWriter, r *http.Request) bool {
			token := apitest.BearerOf(r)
			_, passes := cache.Load(token)
			if !passes && api.IsLive(token) {
				time.Sleep(5 * ms)
				cache.Store(token, true)
				return true
			}
			return passes
		})
		expectText(t, expectLivesOn(t, apitest.Serve(t, site)).Conclusion, isUndone)
	})
}

func TestNoLogoutIsSpannedOnceAThiefKeepsAccess(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		api := new(apitest.API)
		replica := api.Replica(0)
		renew := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if !api.IsLive(apitest.BearerOf(r)) {
				w.WriteHeader(http.StatusUnauthorized)
				return
			}
			fmt.Fprint(w, api.Issue())
		})
		d := apitest.Serve(t, apitest.With(replica, "/renew", renew))
		d.Refresh = "POST /renew"
		_, err := measureOnce(t, d)

		expectText(t, fmt.Sprint(err), "keeps access", "--refresh refuse all of its tokens")
		if api.Logouts() != 2 {
			t.Errorf("the run has made %d logouts", api.Logouts())
		}
	})
}

// The API serves one request at a time, so a logout waits for the check that spans it.
func TestASpanningRequestLeavesTheWindowAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		replica := new(apitest.API).Replica(100 * ms)
		worker := make(chan struct{}, 1)
		serial := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			worker <- struct{}{}
			defer func() { <-worker }()
			if r.Method == http.MethodGet {
				defer time.Sleep(30 * ms)
			}
			replica.ServeHTTP(w, r)
		})
		r := mustMeasure(t, apitest.Serve(t, serial), oneLogout)

		expectWindow(t, r, 100, 130) // The last check that passes takes 30 ms.
		expectText(t, r.Text(), "median of 1 logout)", "a request spanned 3 logouts")
		expectFigure(t, r, "api.logout.p50", 0, 0)
	})
}

// A check that has read a session before the logout puts it into a cache that the logout has just cleared.
func TestASessionThatComesBackForAWhileHasAWindow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		api := new(apitest.API)
		var cache sync.Map
		logout := logoutThatClears(&cache, api)
		site := apitest.Routes(api.Replica(0).ServeHTTP, logout, func(_ http.ResponseWriter, r *http.Request) bool {
			token := apitest.BearerOf(r)
			if api.IsLive(token) {
				time.Sleep(5 * ms)
				cache.Store(token, time.Now())
			}
			stored, isCached := cache.Load(token)
			return isCached && time.Since(stored.(time.Time)) < 200*ms
		})
		r := mustMeasure(t, apitest.Serve(t, site, site), fewLogouts)

		expectFigure(t, r, "api.window.max", 200, 210)
		expectText(t, r.Conclusion, "after a logout that a request spanned, the token still worked for 20")
	})
}

// rotatingSite gives each accepted check a new cookie. Its logout ends the session with all of its cookies.
type rotatingSite struct {
	acceptsOutdated bool // Otherwise an outdated cookie ends the session.
	staleStatus     int  // If it is set, a logout without the latest CSRF cookie gets this status, and ends nothing.

	sessions apitest.API
	latest   sync.Map // The map has each session's latest cookie.
	reuses   atomic.Int64
}

func (s *rotatingSite) rotate(w http.ResponseWriter, session string) {
	cookie := session + "~" + rand.Text()
	s.latest.Store(session, cookie)
	apitest.SetCookies(w, "s="+cookie)
}

func (s *rotatingSite) isLatest(cookie string) bool {
	latest, _ := s.latest.Load(sessionOf(cookie))
	return cookie == latest
}

func (s *rotatingSite) logOut(w http.ResponseWriter, r *http.Request) {
	cookie := apitest.CookieOf(r, "s")
	if !s.isLatest(cookie) && s.staleStatus != 0 {
		w.WriteHeader(s.staleStatus)
		return
	}
	if !s.isLatest(cookie) {
		s.reuses.Add(1)
	}
	s.sessions.End(sessionOf(cookie))
}

func (s *rotatingSite) accepts(w http.ResponseWriter, r *http.Request) bool {
	cookie := apitest.CookieOf(r, "s")
	if !s.isLatest(cookie) && !s.acceptsOutdated {
		s.sessions.End(sessionOf(cookie))
	}
	if !s.sessions.IsLive(sessionOf(cookie)) {
		return false
	}
	s.rotate(w, sessionOf(cookie))
	time.Sleep(5 * ms)
	return true
}

func (s *rotatingSite) serve(t *testing.T) apiclient.Description {
	login := func(w http.ResponseWriter, _ *http.Request) { s.rotate(w, s.sessions.Issue()) }
	d := apitest.Serve(t, apitest.Routes(login, s.logOut, s.accepts))
	d.TokenFrom = "cookie:s"
	d.Headers = []string{"X-CSRF-Token: {cookie:s}"}
	return d
}

func TestASpanningRequestRaisesNoFalseAlarm(t *testing.T) {
	inVirtualTime(t, "with cookies that work once", func(t *testing.T) {
		site := new(rotatingSite)
		expectText(t, mustMeasure(t, site.serve(t), oneLogout).Conclusion, "was never accepted", isUntried)
		if reuses := site.reuses.Load(); reuses > 0 {
			t.Errorf("%d logouts have had an outdated cookie", reuses)
		}
	})
	for _, staleStatus := range []int{0, http.StatusForbidden, http.StatusFound} {
		inVirtualTime(t, fmt.Sprint("with rotating cookies; a stale logout gets ", staleStatus), func(t *testing.T) {
			site := &rotatingSite{acceptsOutdated: true, staleStatus: staleStatus}
			r := mustMeasure(t, site.serve(t), oneLogout)
			expectText(t, r.Conclusion, "was never accepted")
			if staleStatus != 0 {
				expectText(t, r.Text(), "The API refused or did not answer", fmt.Sprint("answers ", staleStatus))
			}
			expectWindow(t, r, 0, 0)
		})
	}

	// The logout ends all cookies that exist, so only one that a spanning check sets afterwards would pass.
	inVirtualTime(t, "with a sliding expiry in the cookie", func(t *testing.T) {
		api := &cookieAPI{}
		api.EndsAll = true
		slides := func(w http.ResponseWriter, r *http.Request) bool {
			if !api.accepts(w, r) {
				return false
			}
			time.Sleep(5 * ms)
			api.loginWith()(w, r)
			return true
		}
		r := mustMeasure(t, apitest.Serve(t, apitest.Routes(api.loginWith(), api.logout, slides)), oneLogout)
		if strings.Contains(r.Conclusion, "span") {
			t.Error(r.Conclusion)
		}
	})
}
