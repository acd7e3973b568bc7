package apiwindow

import (
	"fmt"
	"net/http"
	"strconv"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rescind/bench/internal/apiclient"
	"rescind/bench/internal/apitest"
	"rescind/bench/internal/report"
)

var oneLogout = Schedule{Rate: 1, Duration: time.Second}

// measureOnce makes one trial with a short timeout, because a token that lives on costs a request each millisecond.
func measureOnce(t *testing.T, d apiclient.Description) (*report.Result, error) {
	return runThief(t, New(apitest.Open(t, d), 300*ms), oneLogout)
}

func expectLivesOn(t *testing.T, d apiclient.Description, verdict ...string) *report.Result {
	t.Helper()
	r, err := measureOnce(t, d)
	expectFigure(t, r, "api.never", 1, 1)
	expectText(t, fmt.Sprint(err), verdict...)
	return r
}

// cookieAPI keeps its token in the cookie "s".
type cookieAPI struct{ apitest.API }

func (a *cookieAPI) loginWith(others ...string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		apitest.SetCookies(w, "s="+a.Issue())
		apitest.SetCookies(w, others...)
	}
}

func (a *cookieAPI) logout(w http.ResponseWriter, r *http.Request) {
	a.End(apitest.CookieOf(r, "s"))
	apitest.SetCookies(w, "s=; Max-Age=0", "cache=; Max-Age=0")
}

func (a *cookieAPI) accepts(_ http.ResponseWriter, r *http.Request) bool {
	return a.IsLive(apitest.CookieOf(r, "s"))
}

func TestTheThiefSendsAllCookiesWhateverTheirAttributes(t *testing.T) {
	for _, attributes := range []string{"", "Secure", "Domain=example.com", "Path=/behind/a/proxy", "Max-Age=1"} {
		inVirtualTime(t, attributes, func(t *testing.T) {
			api := &cookieAPI{}
			cached := func(w http.ResponseWriter, r *http.Request) bool {
				isCached := apitest.CookieOf(r, "s") != "" && apitest.CookieOf(r, "cache") == "ada"
				return isCached || api.accepts(w, r)
			}
			login := api.loginWith("cache=ada; " + attributes)
			strict := apitest.Routes(login, api.logout, api.accepts)
			slowToStart := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if api.Logouts() == 0 {
					time.Sleep(100 * ms) // The cookie's Max-Age passes before the logout.
				}
				apitest.Routes(login, api.logout, cached).ServeHTTP(w, r)
			})

			r := expectLivesOn(t, apitest.Serve(t, strict, slowToStart), "at 1 of 2 replicas")
			expectText(t, r.Text(), "The thief held: the token from cookie:s, and cookie:cache.")
		})
	}
}

func TestTheThiefKeepsTheCookiesOfChecks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		api := &cookieAPI{}
		sliding := func(w http.ResponseWriter, r *http.Request) bool {
			until, _ := strconv.ParseInt(apitest.CookieOf(r, "cache"), 10, 64)
			apitest.SetCookies(w, fmt.Sprint("cache=", time.Now().Add(50*ms).UnixMilli()))
			return time.Now().UnixMilli() < until || api.accepts(w, r)
		}
		d := apitest.Serve(t, apitest.Routes(api.loginWith(), api.logout, sliding))
		expectLivesOn(t, d, "does not end this token")
	})
}

func TestATokenThatEachCheckReplaces(t *testing.T) {
	serve := func(t *testing.T, endsOld bool) apiclient.Description {
		api := &cookieAPI{}
		replaces := func(w http.ResponseWriter, r *http.Request) bool {
			isLive := api.accepts(w, r)
			if endsOld {
				api.End(apitest.CookieOf(r, "s"))
			}
			apitest.SetCookies(w, "s="+api.Issue())
			return isLive
		}
		return apitest.Serve(t, apitest.Routes(api.loginWith(), api.logout, replaces))
	}
	inVirtualTime(t, "and ends", func(t *testing.T) {
		expectWindow(t, mustMeasure(t, serve(t, true), oneLogout), 0, 0)
	})
	inVirtualTime(t, "and leaves alive", func(t *testing.T) {
		expectLivesOn(t, serve(t, false), "got in with the login's original cookies (cookie:s)")
	})
}

func TestTheThiefTriesEachPartOfALogin(t *testing.T) {
	inVirtualTime(t, "a session beside a bearer token", func(t *testing.T) {
		expectLivesOn(t, apitest.Serve(t, new(apitest.API).WithForgottenSession()), "got in with only cookie:session")
	})
	inVirtualTime(t, "the same with a header of the user's", func(t *testing.T) {
		d := apitest.Serve(t, new(apitest.API).WithForgottenSession())
		d.Headers = []string{"Authorization: Bearer {token}"}
		expectLivesOn(t, d, "got in with only cookie:session")
	})
	inVirtualTime(t, "the same at one of two replicas that take turns", func(t *testing.T) {
		api := new(apitest.API)
		for _, skipped := range []int64{0, 1} {
			replicas := []http.Handler{api.WithForgottenSession(), api.Replica(0)}
			var turn atomic.Int64
			turn.Store(skipped)
			check := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				replicas[turn.Add(1)%2].ServeHTTP(w, r)
			})
			expectLivesOn(t, apitest.Serve(t, apitest.With(replicas[0], "/me", check)))
		}
	})
	inVirtualTime(t, "a bearer token beside a session", func(t *testing.T) {
		api := &cookieAPI{}
		login := func(w http.ResponseWriter, r *http.Request) {
			api.loginWith()(w, r)
			fmt.Fprint(w, `{"apiKey":"opaque"}`)
		}
		d := apitest.Serve(t, apitest.Routes(login, api.logout, func(w http.ResponseWriter, r *http.Request) bool {
			return api.accepts(w, r) || apitest.BearerOf(r) == "opaque"
		}))
		expectLivesOn(t, d, "does not end the whole login", "got in with json:apiKey in header:Authorization")
	})
	inVirtualTime(t, "a cookie that counts only without the token", func(t *testing.T) {
		api := &cookieAPI{}
		remembers := func(w http.ResponseWriter, r *http.Request) bool {
			return api.accepts(w, r) || r.Header.Get("Cookie") == "remember=ada"
		}
		d := apitest.Serve(t, apitest.Routes(api.loginWith("remember=ada"), api.logout, remembers))
		expectLivesOn(t, d, "got in with only cookie:remember")
	})
	inVirtualTime(t, "the token without a balancer's cookie", func(t *testing.T) {
		api := &cookieAPI{}
		sticky := func(w http.ResponseWriter, r *http.Request) bool {
			reachesStaleReplica := apitest.CookieOf(r, "replica") == "" && apitest.CookieOf(r, "s") != ""
			return api.accepts(w, r) || reachesStaleReplica
		}
		d := apitest.Serve(t, apitest.Routes(api.loginWith("replica=1"), api.logout, sticky))
		expectLivesOn(t, d, "got in with only cookie:s.")
	})
	inVirtualTime(t, "a session that the bearer token has opened", func(t *testing.T) {
		api := &cookieAPI{}
		logout := func(w http.ResponseWriter, r *http.Request) {
			api.EndBearer(w, r)
			api.logout(w, r)
		}
		opens := func(w http.ResponseWriter, r *http.Request) bool {
			if !api.IsLive(apitest.BearerOf(r)) {
				return api.accepts(w, r)
			}
			api.loginWith()(w, r)
			return true
		}
		d := apitest.Serve(t, apitest.Routes(api.Replica(0).ServeHTTP, logout, opens))
		expectLivesOn(t, d, "got in with only cookie:s.")
	})
}

func TestARedirectThatReplacesTheCookieIsALogout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		api := &cookieAPI{}
		logout := func(w http.ResponseWriter, r *http.Request) {
			apitest.SetCookies(w, "s=anonymous")
			http.Redirect(w, r, "/", http.StatusSeeOther)
		}
		d := apitest.Serve(t, apitest.Routes(api.loginWith(), logout, api.accepts))
		expectLivesOn(t, d, "does not end this token")
	})
}

func TestARedirectIsNotBlamedForTheThiefsNewSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		api := &cookieAPI{}
		logout := func(w http.ResponseWriter, r *http.Request) {
			api.End(apitest.CookieOf(r, "s"))
			apitest.SetCookies(w, "remember=; Max-Age=0")
			http.Redirect(w, r, "/login", http.StatusFound)
		}
		remembers := func(w http.ResponseWriter, r *http.Request) bool {
			if !api.accepts(w, r) && apitest.CookieOf(r, "remember") == "ada" {
				apitest.SetCookies(w, "s="+api.Issue())
				return true
			}
			return api.accepts(w, r)
		}
		d := apitest.Serve(t, apitest.Routes(api.loginWith("remember=ada"), logout, remembers))
		expectLivesOn(t, d, "the logout does not end")
	})
}
