package stress

import (
	"context"
	"crypto/rand"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/bench/internal/apitest"
	"rescind/bench/internal/report"
)

// conclude checks every token again, and returns the verdict.
func (l *scriptedLoad) conclude() string {
	if err := l.driver.sweep(l.t.Context()); err != nil {
		l.t.Fatal(err)
	}
	r := report.New("load")
	expectVerdict(l.t, r, loadSettings{}.show(l.driver, time.Second, r))
	return r.Conclusion
}

func expectParts(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%q is missing from: %s", part, text)
		}
	}
}

func TestLoadFailsIfOneKindOfRequestGetsNoVerdict(t *testing.T) {
	for _, test := range []struct {
		path        string
		failed, all int
		want        string
	}{
		{"/logout", 50, 64, `failed: 50 of 64 requests of the kind "log out this device" got no verdict`},
		{"/logout", 5, 19, "failed: 5 of 19 requests"},
		{"/logout", 5, 20, "passed: "},
		{"/logout", 4, 5, "passed: "},
		{"/login", 5, 6, `failed: 5 of 11 requests of the kind "login" got no verdict`},
	} {
		t.Run(fmt.Sprint(test.path, " ", test.failed, " of ", test.all), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := newScriptedLoad(t, 0)
				for i := range test.all {
					if i < test.failed {
						l.nextStatus.Store(test.path, http.StatusServiceUnavailable)
					}
					if i > 0 || test.path == "/login" {
						l.do(opLogin)
					}
					if len(l.driver.users[0].sessions) == 0 {
						l.do(opLogin)
					}
					l.do(opLogout)
				}
				for range 20 * test.failed { // These checks keep the share of all requests below its limit.
					l.do(opCheck)
				}
				expectParts(t, l.conclude(), test.want)
			})
		})
	}
}

// expiringAPI has tokens that live for a minute.
func expiringAPI(t *testing.T, isOpaque bool) http.Handler {
	var expiries sync.Map
	login := func(w http.ResponseWriter, _ *http.Request) {
		expiry := time.Now().Add(time.Minute).Truncate(time.Second)
		claims := jwt.MapClaims{"jti": rand.Text(), "exp": expiry.Unix()}
		token, err := jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString([]byte("key"))
		if err != nil {
			t.Error(err)
		}
		if isOpaque {
			token = "an.opaque." + rand.Text()
		}
		expiries.Store(token, expiry)
		fmt.Fprint(w, token)
	}
	accepts := func(_ http.ResponseWriter, r *http.Request) bool {
		expiry, isKnown := expiries.Load(apitest.BearerOf(r))
		return isKnown && time.Now().Before(expiry.(time.Time))
	}
	logout := func(w http.ResponseWriter, r *http.Request) {
		if !accepts(w, r) {
			w.WriteHeader(http.StatusUnauthorized)
		}
		expiries.Delete(apitest.BearerOf(r))
	}
	return apitest.Routes(login, logout, accepts)
}

func TestALoadThatOutlastsItsTokens(t *testing.T) {
	outlast := func(t *testing.T, isOpaque bool, loginBody string) string {
		d := apitest.Serve(t, expiringAPI(t, isOpaque))
		d.LoginBody = loginBody
		l := &scriptedLoad{t: t, driver: newDriver(apiSite(apitest.Open(t, d)), time.Second, nil, 1)}
		l.do(opLogin)
		time.Sleep(time.Minute)
		l.do(opCheck)
		l.do(opLogout)

		for _, op := range []string{opLogin, opLogout} {
			time.Sleep(restTime)
			l.do(op)
		}
		return l.conclude()
	}

	synctest.Test(t, func(t *testing.T) {
		expectParts(t, outlast(t, false, "user={user}"),
			"passed: ", "with 1 logouts. This covers only GET /me. 1 of the answers refused an expired token")
		expectParts(t, outlast(t, true, "user={user}"), "failed: ", "expire during the run", "use one account")
		expectParts(t, outlast(t, true, "user=ada"), "failed: ", "expire during the run")
	})
}

func TestARefusalBeforeTheExpiryIsWrong(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := apitest.Serve(t, apitest.With(expiringAPI(t, false), "/me", apitest.Answering(http.StatusUnauthorized)))
		l := &scriptedLoad{t: t, driver: newDriver(apiSite(apitest.Open(t, d)), time.Second, nil, 1)}
		l.do(opLogin)
		time.Sleep(57 * time.Second)
		expectParts(t, l.conclude(), "1 for a token that was live, and refused")
	})
}

func TestAnInterruptedLoadCountsNoRequestThatItHasCancelled(t *testing.T) {
	t.Parallel()
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	hanging := http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		interrupt()
		<-r.Context().Done()
	})
	url := serve(t, divert(new(apitest.API).Replica(0), "/logout", 10, hanging))

	r := report.New("load")
	err := RunLoad(ctx, []string{"--api", url, "--logout-everywhere", "none", "--users", "50", "--rate", "200",
		"--mix", "login=20,logout=20"}, r)
	expectVerdict(t, r, err)
	expectParts(t, r.Conclusion, "failed: interrupted, ", "answers so far was wrong")
	failed := r.Figures["load.connection_errors"] + r.Figures["load.logout.failed"]
	if failed > 0 || strings.Contains(r.Text(), "At the end") {
		t.Error(r.Text())
	}
}
