package stress

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"rescind/bench/internal/apitest"
	"rescind/bench/internal/report"
)

const rateLimitAdvice = "a rate limit stops the bench"

// scriptedLoad is a load of one logged-in user, whose requests a test chooses one by one. It needs virtual time.
type scriptedLoad struct {
	t      *testing.T
	driver *driver

	nextStatus sync.Map // nextStatus maps a path to the status that its next request gets in place of the API's answer.
}

// newScriptedLoad starts an API that refuses a token from delay after its logout.
func newScriptedLoad(t *testing.T, delay time.Duration) *scriptedLoad {
	l := &scriptedLoad{t: t}
	replica := new(apitest.API).Replica(delay)
	api := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if status, isSet := l.nextStatus.LoadAndDelete(r.URL.Path); isSet {
			w.WriteHeader(status.(int))
			return
		}
		replica.ServeHTTP(w, r)
	})

	client := apitest.Open(t, apitest.Serve(t, api))
	l.driver = newDriver(apiSite(client), time.Second, nil, 1)
	l.do(opLogin)
	return l
}

// do makes one operation of the mix.
func (l *scriptedLoad) do(op string) {
	time.Sleep(time.Millisecond) // The verdicts need each operation to be later than the one before.
	l.driver.mix = map[string]float64{op: 1}
	l.driver.one(l.t.Context(), time.Now())
}

// expectFailure checks every token again, and expects a failure whose error has all the parts.
func (l *scriptedLoad) expectFailure(parts ...string) {
	l.t.Helper()
	if err := l.driver.sweep(l.t.Context()); err != nil {
		l.t.Fatal(err)
	}

	r := report.New("load")
	err := loadSettings{}.show(l.driver, time.Second, r)
	for _, part := range parts {
		if !strings.Contains(fmt.Sprint(err), part) {
			l.t.Errorf("the run ends with %v, want %q:\n%s", err, part, r.Text())
		}
	}
}

func TestLoadNamesARateLimitAtAnyRequest(t *testing.T) {
	for name, c := range map[string]struct{ limitedPath, op string }{
		"a check":                  {limitedPath: "/me", op: opCheck},
		"a login":                  {limitedPath: "/login", op: opLogin},
		"a logout":                 {limitedPath: "/logout", op: opLogout},
		"the check after a logout": {limitedPath: "/me", op: opLogout},
		"a check at the end":       {limitedPath: "/me", op: opLogin},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := newScriptedLoad(t, 0)
				l.nextStatus.Store(c.limitedPath, http.StatusTooManyRequests)
				l.do(c.op)

				l.expectFailure(c.limitedPath+" answers 429", rateLimitAdvice)
			})
		})
	}
}

func TestLoadNamesARateLimitAndAnotherFailureInAnyOrder(t *testing.T) {
	for _, statuses := range [][]int{{500, 429}, {429, 500}} {
		synctest.Test(t, func(t *testing.T) {
			l := newScriptedLoad(t, 0)
			for _, status := range statuses {
				l.nextStatus.Store("/login", status)
				l.do(opLogin)
			}

			l.expectFailure("answers 500", rateLimitAdvice)
		})
	}
}

func TestARateLimitHidesNoTokenThatOutlivesItsLogout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newScriptedLoad(t, apitest.Never)
		l.nextStatus.Store("/me", http.StatusTooManyRequests)
		l.do(opCheck)
		l.do(opLogout)

		l.expectFailure("1 for a token that was revoked, and accepted", rateLimitAdvice)
	})
}

// The only logout is the one that tries the route.
func TestLoadFailsIfNoLogoutIsConfirmed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newScriptedLoad(t, 0)
		l.driver.mix = map[string]float64{opLogout: 1}
		l.nextStatus.Store("/logout", http.StatusAccepted)
		if err := l.driver.tryRoutes(t.Context()); err != nil {
			t.Fatal(err)
		}

		l.expectFailure("no logout was confirmed", "202")
	})
}

func TestLoadFailsIfTheFinalCheckGetsNoVerdict(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newScriptedLoad(t, 0)
		l.do(opLogout)
		for range 100 { // These checks keep the share without a verdict below its limit.
			l.do(opCheck)
		}

		l.nextStatus.Store("/me", http.StatusServiceUnavailable)
		l.expectFailure("none of the final checks got a verdict")
	})
}
