package apiwindow

// This file has APIs at which a run could say more than it has shown.

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rescind/bench/internal/apiclient"
	"rescind/bench/internal/apitest"
)

func TestAnAllClearNamesItsRoute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := apitest.Serve(t, new(apitest.API).Replica(0))
		d.Check = "GET /me?key=hunter2"
		expectText(t, mustMeasure(t, d, oneLogout).Conclusion,
			"This covers only GET /me: other routes were not tested, and rare faults are not excluded")
	})
}

func TestTheAdvisedDurationGivesEnoughLogouts(t *testing.T) {
	advice := regexp.MustCompile(`too few, so run for longer: --duration (\S+) --rounds 1`)
	for name, test := range map[string]struct{ logoutTakes, duration time.Duration }{
		"two slow logouts":              {logoutTakes: 13 * time.Second, duration: 25 * time.Second},
		"a run that is below the pause": {duration: 100 * ms},
	} {
		inVirtualTime(t, name, func(t *testing.T) {
			replica := (&apitest.API{LogoutTakes: test.logoutTakes}).Replica(0)
			d := apitest.Serve(t, replica, replica)
			d.Timeout = time.Minute

			verdict := mustMeasure(t, d, Schedule{Rate: 2, Duration: test.duration}).Conclusion
			match := advice.FindStringSubmatch(verdict)
			if match == nil {
				t.Fatalf("the verdict does not call the logouts too few: %s", verdict)
			}
			duration, err := time.ParseDuration(match[1])
			if err != nil {
				t.Fatal(err)
			}

			r := mustMeasure(t, d, Schedule{Rate: 2, Duration: duration})
			expectFigure(t, r, "api.logouts", 20, 35)
			if strings.Contains(r.Conclusion, "too few") {
				t.Error(r.Conclusion)
			}
		})
	}
}

func TestARunCanEndOnceItHasEnoughLogouts(t *testing.T) {
	schedule := Schedule{Rate: 2, Duration: 20 * time.Second, EndsOnceEnough: true}
	for logoutTakes, isEnough := range map[time.Duration]bool{0: true, 700 * ms: true, 3 * time.Second: false} {
		inVirtualTime(t, logoutTakes.String(), func(t *testing.T) {
			replica := (&apitest.API{LogoutTakes: logoutTakes}).Replica(0)
			r := mustMeasure(t, apitest.Serve(t, replica, replica), schedule)
			if isEnough {
				expectFigure(t, r, "api.logouts", 20, 20)
			}
			if strings.Contains(r.Conclusion, "too few") == isEnough {
				t.Error(r.Conclusion)
			}
		})
	}
}

// The first logout's connections all miss the worker with the cache.
func TestLaterLogoutsLookForWorkersAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		api := new(apitest.API)
		d := apitest.Serve(t, api.Replica(0), cachingWorker(api, 200*ms), api.Replica(0))
		d.URLs = "http://replica1,http://workers"
		d.Logout = "POST http://replica1/logout"

		var laterConnections atomic.Int64
		dial := d.Dial
		d.Dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
			isLater := strings.HasPrefix(addr, "workers") && api.Logouts() > 0
			if isLater && laterConnections.Add(1)%12 == 0 {
				return dial(ctx, network, "replica2:80")
			}
			return dial(ctx, network, "replica1:80")
		}

		r := mustMeasure(t, d, Schedule{Rate: 1, Duration: 5 * time.Second})
		expectText(t, r.Conclusion, "The token still worked after the answer to 1 of 5 logouts")
	})
}

// rememberingSite redirects visitors to its login page. Only that page turns the cookie "remember" into a session.
type rememberingSite struct {
	location     string // A check redirects to this place.
	forgets      bool   // The logout also ends the cookie "remember" on the server.
	isSingleUse  bool   // A second use of that cookie ends all sessions.
	pageStatus   int    // If it is set, the login page answers with this status.
	hasOwnCookie bool   // The name of that cookie differs between logins.

	sessions, remembered apitest.API
	logins, visits       atomic.Int64
}

func (s *rememberingSite) logIn(w http.ResponseWriter, _ *http.Request) {
	name := "remember"
	if s.hasOwnCookie {
		name += fmt.Sprint(s.logins.Add(1))
	}
	apitest.SetCookies(w, "s="+s.sessions.Issue(), name+"=~"+s.remembered.Issue())
}

func (s *rememberingSite) logOut(w http.ResponseWriter, _ *http.Request) {
	s.sessions.End("")
	if s.forgets {
		s.remembered.End("")
	}
	apitest.SetCookies(w, "s=; Max-Age=0", "remember=; Max-Age=0")
}

func (s *rememberingSite) check(w http.ResponseWriter, r *http.Request) {
	if !s.sessions.IsLive(apitest.CookieOf(r, "s")) {
		apitest.SetCookies(w, "s=anonymous", "remember=; Max-Age=0")
		w.Header().Set("Location", s.location)
		w.WriteHeader(http.StatusFound)
		return
	}
	fmt.Fprint(w, "Hello")
}

func (s *rememberingSite) page(w http.ResponseWriter, r *http.Request) {
	s.visits.Add(1)
	_, rest, _ := strings.Cut(r.Header.Get("Cookie"), "~")
	token, _, _ := strings.Cut(rest, ";")

	switch {
	case s.remembered.IsLive(token):
		apitest.SetCookies(w, "s="+s.sessions.Issue())
		if s.isSingleUse {
			s.remembered.End(token)
			time.Sleep(ms) // Overlapping requests arrive meanwhile.
		}
	case s.isSingleUse:
		s.sessions.End("")
	}

	if s.pageStatus != 0 {
		w.WriteHeader(s.pageStatus)
		return
	}
	http.Redirect(w, r, "/app/me", http.StatusFound)
}

func (s *rememberingSite) serve(t *testing.T) apiclient.Description {
	s.sessions.EndsAll = true
	s.remembered.EndsAll = true
	mux := http.NewServeMux()
	mux.HandleFunc("POST /app/login", s.logIn)
	mux.HandleFunc("POST /app/logout", s.logOut)
	mux.HandleFunc("GET /app/me", s.check)
	site := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path { // A pattern would miss the paths that the mux cleans, such as those with two slashes.
		case "/app/login", "/app/logout", "/app/me":
			mux.ServeHTTP(w, r)
		default:
			s.page(w, r)
		}
	})

	d := apitest.Serve(t, site, site)
	d.URLs = "http://replica1/app"
	d.TokenFrom = "cookie:s"
	d.Accept = "Hello"
	return d
}

func TestALoginPageThatOpensASession(t *testing.T) {
	t.Parallel()
	for _, location := range []string{"/app/in", "in?next={token}#top", "http://replica1/app/in"} {
		inVirtualTime(t, "is found at "+location, func(t *testing.T) {
			site := &rememberingSite{location: location}
			expectLivesOn(t, site.serve(t), "does not end the whole login", "got in with only cookie:remember.")
		})
	}
	inVirtualTime(t, "is found under the name in the header Host", func(t *testing.T) {
		d := (&rememberingSite{location: "http://shop.example/app/in"}).serve(t)
		d.Headers = []string{"Host: shop.example"}
		expectLivesOn(t, d, "got in with only cookie:remember.")
	})
	inVirtualTime(t, "need not redirect", func(t *testing.T) {
		site := &rememberingSite{location: "/app/in", pageStatus: http.StatusOK}
		expectLivesOn(t, site.serve(t), "got in with only cookie:remember.")
	})
	inVirtualTime(t, "is tried whatever a login calls the cookie", func(t *testing.T) {
		d := (&rememberingSite{location: "/app/in", hasOwnCookie: true}).serve(t)
		r, _ := runThief(t, New(apitest.Open(t, d), 50*ms), Schedule{Rate: 1, Duration: 2 * time.Second})
		expectFigure(t, r, "api.never", 2, 2)
	})

	inVirtualTime(t, "is no fault if the logout ends the cookie", func(t *testing.T) {
		site := &rememberingSite{location: "/app/in", forgets: true}
		r := mustMeasure(t, site.serve(t), oneLogout)
		expectText(t, r.Text(), "; with only cookie:remember.", "was never accepted")
	})
	inVirtualTime(t, "is no fault if the cookie works only once", func(t *testing.T) {
		site := &rememberingSite{location: "/app/in", forgets: true, isSingleUse: true}
		r := mustMeasure(t, site.serve(t), Schedule{Rate: 1, Duration: 5 * time.Second})
		expectFigure(t, r, "api.logouts", 5, 5)
	})
	inVirtualTime(t, "gives no verdict behind a rate limit", func(t *testing.T) {
		site := &rememberingSite{location: "/app/in/hunter2", pageStatus: http.StatusTooManyRequests}
		_, err := measureOnce(t, site.serve(t))
		expectText(t, fmt.Sprint(err), "GET http://replica1/app/me (the page to which it redirects) answers 429")
	})
}

func TestNoRedirectLeavesTheURL(t *testing.T) {
	t.Parallel()
	for _, location := range []string{
		"http://replica2/app/in", "//replica2/app/in", "https://replica1/app/in", "http://replica1@replica2/app/in",
		"/in", "/application", "/app/../in", "%",
	} {
		inVirtualTime(t, location, func(t *testing.T) {
			site := &rememberingSite{location: location}
			mustMeasure(t, site.serve(t), oneLogout)
			if visits := site.visits.Load(); visits > 0 {
				t.Errorf("the bench has followed the redirect %d times", visits)
			}
		})
	}
}
