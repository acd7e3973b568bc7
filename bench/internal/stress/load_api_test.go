package stress

import (
	"crypto/rand"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/bench/internal/apitest"
	"rescind/bench/internal/report"
	"rescind/guard"
	"rescind/rescindtest"
)

// replicaOfAPI returns an API with the routes of examples/replicas, and a list of logouts that it shares with nobody.
func replicaOfAPI(t *testing.T) http.Handler {
	secret := []byte("a secret of thirty-two bytes ...")
	node := rescindtest.NewNode(time.Now)
	t.Cleanup(func() { node.Close() })
	g, err := guard.New(t.Context(), node, guard.Config{Secret: secret, Lifetime: time.Hour})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { g.Close() })
	mux := http.NewServeMux()
	mux.HandleFunc("POST /login", func(w http.ResponseWriter, r *http.Request) {
		now := time.Now().Unix()
		claims := jwt.MapClaims{"sub": r.PostFormValue("user"), "jti": rand.Text(), "iat": now, "exp": now + 600}
		raw, err := jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString(secret)
		if err != nil {
			t.Error(err)
		}
		io.WriteString(w, raw)
	})
	mux.Handle("GET /me", g.Protect(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})))
	mux.HandleFunc("POST /logout", g.Logout)
	mux.HandleFunc("POST /logout-everywhere", g.LogoutEverywhere)
	return mux
}

// divert sends every nth request whose path begins with prefix to other, and the rest to api.
func divert(api http.Handler, prefix string, nth int64, other http.Handler) http.Handler {
	var seen atomic.Int64
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, prefix) && seen.Add(1)%nth == 0 {
			other.ServeHTTP(w, r)
			return
		}
		api.ServeHTTP(w, r)
	})
}

func answering(status int) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) })
}

func TestLoadOfAnAPI(t *testing.T) {
	t.Parallel()
	cutOff := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("Content-Length", "9") })
	for name, c := range map[string]struct {
		prefix  string
		nth     int64
		other   http.Handler
		counted string // counted is the only one of the four counts that must be above 0.
		says    string // says is part of the error or the report of a run that must fail.
	}{
		"healthy":             {"/nothing", 1, nil, "", ""},
		"a replica lags":      {"/me", 2, replicaOfAPI(t), "load.violations", "/me: revoked, and accepted"},
		"refuses good tokens": {"/me", 2, answering(401), "load.violations", "/me: live, and refused"},
		"refuses logouts":     {"/logout", 2, answering(401), "load.violations", "/logout: live, and refused"},
		"500":                 {"/me", 2, answering(500), "load.violations", "neither accepted nor refused"},
		"a few 503":           {"/me", 40, answering(503), "load.unavailable", ""},
		"a few 502":           {"/me", 40, answering(502), "load.connection_errors", ""},
		"a few 408":           {"/me", 40, answering(408), "load.connection_errors", ""},
		"408 to logouts":      {"/logout", 8, answering(408), "load.connection_errors", ""},
		"broken connections":  {"/me", 40, cutOff, "load.connection_errors", ""},
		"202 to lost logouts": {"/logout", 8, answering(202), "load.unconfirmed", ""},
		"many 503":            {"/me", 2, answering(503), "load.unavailable", "got no verdict"},
		"only 202 to logouts": {"/logout", 1, answering(202), "load.unconfirmed", "no logout was confirmed"},
		"a rate limit":        {"/me", 60, answering(429), "load.violations", "a rate limit stops the bench"},
		"no token at login":   {"/login", 1, answering(200), "", "it returns no token"},
		"another API":         {"/", 1, answering(404), "", "--check: GET http"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			server := httptest.NewServer(divert(replicaOfAPI(t), c.prefix, c.nth, c.other))
			defer server.Close()
			mix := "check=60,login=20,logout=20"
			if name == "healthy" { // A logout everywhere takes up to a second.
				mix = "check=60,login=20,logout=15,everywhere=5"
			}
			r := report.New("load")
			err := RunLoad(t.Context(), []string{"--api", server.URL, "--rate", "2000", "--duration", "100ms",
				"--window", "1ms", "--users", "150", "--mix", mix}, r)
			if (err != nil) != (c.says != "") || err != nil && !strings.Contains(err.Error()+r.Text(), c.says) {
				t.Errorf("the run ends with %v, want %q:\n%s", err, c.says, r.Text())
			}
			expectVerdict(t, r, err)
			hasTolerated := c.counted != "" && c.says == ""
			if hasTolerated != strings.Contains(r.Conclusion, ", but ") {
				t.Errorf("the verdict must count the requests without one: %s", r.Conclusion)
			}
			for _, count := range []string{"load.violations", "load.unavailable", "load.connection_errors", "load.unconfirmed"} {
				if (r.Figures[count] > 0) != (count == c.counted) {
					t.Errorf("%s is %v", count, r.Figures[count])
				}
			}
		})
	}
}

// expectVerdict checks that the text of a finished run is short, and ends with the right verdict.
func expectVerdict(t *testing.T, r *report.Result, err error) {
	t.Helper()
	if len(r.Figures) == 0 {
		return
	}
	want := "passed: "
	if err != nil {
		want = "failed: " + err.Error()
	}

	const linesOfProgressAndNoise = 10
	lines := strings.Split(strings.TrimSpace(r.Text()), "\n")
	if len(lines) > 40-linesOfProgressAndNoise || !strings.HasPrefix(lines[len(lines)-1], want) {
		t.Errorf("the text must be short, and end with %q:\n%s", want, r.Text())
	}
}

// serve serves handlers on loopback, and returns the value of --api.
func serve(t *testing.T, handlers ...http.Handler) string {
	var urls []string
	for _, handler := range handlers {
		server := httptest.NewServer(handler)
		t.Cleanup(server.Close)
		urls = append(urls, server.URL)
	}
	return strings.Join(urls, ",")
}

// loadFakeAPI runs a short load with many logouts.
func loadFakeAPI(t *testing.T, urls string, flags ...string) (*report.Result, error) {
	t.Helper()
	r := report.New("load")
	err := RunLoad(t.Context(), append([]string{"--api", urls, "--rate", "1000", "--duration", "100ms",
		"--window", "1ms", "--users", "100", "--mix", "login=20,logout=20,everywhere=5"}, flags...), r)
	expectVerdict(t, r, err)
	return r, err
}

func TestLoadNamesTheReplicaThatNoLogoutReaches(t *testing.T) {
	t.Parallel()
	api := new(apitest.API)
	r, err := loadFakeAPI(t, serve(t, api.Replica(0), api.Replica(apitest.Never)), "--logout-everywhere", "none")
	isNamed := strings.Contains(r.Text(), "wrong answer: node 2 at")
	if err == nil || !isNamed || !strings.Contains(r.Conclusion, "revoked, and accepted") {
		t.Errorf("the run ends with %v:\n%s", err, r.Text())
	}
}

func TestTheShortestLoadJudgesALogout(t *testing.T) {
	t.Parallel()
	url := serve(t, new(apitest.API).Replica(apitest.Never))
	r, err := loadFakeAPI(t, url, "--logout-everywhere", "none", "--rate", "1", "--users", "1")
	if err == nil || !strings.Contains(r.Conclusion, "1 for a token that was revoked, and accepted") {
		t.Errorf("the run ends with %v:\n%s", err, r.Text())
	}
}

func TestLoadTriesTheSessionBesideAToken(t *testing.T) {
	t.Parallel()
	r, err := loadFakeAPI(t, serve(t, new(apitest.API).WithForgottenSession()), "--logout-everywhere", "none")
	if err == nil || !strings.Contains(r.Conclusion, "revoked, and accepted") {
		t.Errorf("the run ends with %v:\n%s", err, r.Text())
	}
}

func TestLoadGivesEachWorkerOfAURLTheWholeWindow(t *testing.T) {
	t.Parallel()
	api := new(apitest.API)
	workers := divert(api.Replica(0), "/me", 2, api.Replica(apitest.Never))
	client := apitest.Open(t, apitest.Serve(t, workers, workers))
	token, _, err := client.TryLogout(t.Context(), client.Logout, 1)
	if err != nil {
		t.Fatal(err)
	}

	d := newDriver(apiSite(client), time.Hour, nil, 1)
	d.addEnded(token)
	for range 4 {
		d.checkAny(t.Context(), 0, time.Now())
	}
	if d.tally.Total() != 4 || d.tally.Wrong() > 0 {
		t.Errorf("of %d answers, these are wrong: %v", d.tally.Total(), d.tally.Examples())
	}
}

func TestLoadFindsAMissingRouteBeforeItBegins(t *testing.T) {
	t.Parallel()
	r, err := loadFakeAPI(t, serve(t, new(apitest.API).Replica(0)))
	if err == nil || !strings.Contains(err.Error(), "give --logout-everywhere none") || len(r.Figures) > 0 {
		t.Errorf("the run ends with %v and %v", err, r.Figures)
	}
}

func TestLoadOfOneAccountWhoseLogoutEndsAllTokens(t *testing.T) {
	t.Parallel()
	api := &apitest.API{EndsAll: true}
	r, err := loadFakeAPI(t, serve(t, api.Replica(0)), "--logout-everywhere=none",
		"--login-body", `{"password":"hunter2"}`, "-header=X-Key: hunter2", "--check", "GET /me?key=hunter2")
	if err != nil || api.Logouts() < 2 {
		t.Errorf("after %d logouts, the run ends with %v:\n%s", api.Logouts(), err, r.Text())
	}

	r.Finish()
	var outputs strings.Builder
	if err := errors.Join(report.WriteJSON(&outputs, r), report.WriteHTML(&outputs, r)); err != nil {
		t.Fatal(err)
	}
	if all := outputs.String() + r.Text(); strings.Contains(all, "hunter2") || strings.Contains(all, "eyJ") {
		t.Errorf("a secret is in the output of %s", r.Command)
	}
}

func TestLoadWithAFileOfTokens(t *testing.T) {
	t.Parallel()
	api := new(apitest.API)
	file := filepath.Join(t.TempDir(), "tokens.txt")
	if err := os.WriteFile(file, []byte(api.Issue()+"\n"+api.Issue()+"\n"+api.Issue()), 0o600); err != nil {
		t.Fatal(err)
	}

	withoutLogin := apitest.With(api.Replica(0), "/login", http.NotFoundHandler())
	r, err := loadFakeAPI(t, serve(t, withoutLogin), "--tokens-file", file)
	if err != nil || api.Logouts() < 2 {
		t.Errorf("after %d logouts, the run ends with %v:\n%s", api.Logouts(), err, r.Text())
	}
}

func TestLoadOfAnAPIRefusesBadFlags(t *testing.T) {
	for flags, want := range map[string]string{
		"--api=":                                    "with a URL",
		"--api 127.0.0.1:1":                         "give a URL",
		"--api http://127.0.0.1:1 --nodes 3":        "not both",
		"--api http://127.0.0.1:1 --mix refresh=10": "remove refresh",
		"--login-body a=b":                          "needs --api",
		"--api http://127.0.0.1:1 --tokens-file a --login-body b": "remove --login-body",
		"--api http://127.0.0.1:1 --header X-Key: hunter2":        "in quotes, also that of --header",
	} {
		err := RunLoad(t.Context(), strings.Fields(flags), report.New("load"))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", flags, err)
		}
	}
}
