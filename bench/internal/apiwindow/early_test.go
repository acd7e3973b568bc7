package apiwindow

import (
	"cmp"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/bench/internal/apiclient"
	"rescind/bench/internal/apitest"
)

// pairAPI issues pairs of tokens. Unless a field says otherwise, its logout ends only the pair that it gets.
type pairAPI struct {
	rotates      bool          // A refresh ends the old pair.
	detectsReuse bool          // A dead refresh token ends its session.
	endsSession  bool          // A logout ends the session too.
	delay        time.Duration // The end of a session takes this long to reach the checks.
	staleStatus  int           // If it is set, it replaces 401 at a logout with a dead token.
	hasNoIDs     bool          // A session's access tokens are equal within a second.

	sessions apitest.API
	dead     sync.Map
}

// issue writes two tokens, which begin with their session and a tilde.
func (a *pairAPI) issue(w http.ResponseWriter, session string) {
	id := apitest.NewJWT()
	if a.hasNoIDs {
		id = fmt.Sprint(time.Now().Unix())
	}
	fmt.Fprintf(w, `{"access":"%s~%s","refresh":"%[1]s~%[3]s"}`, session, id, apitest.NewJWT())
}

func sessionOf(token string) string {
	session, _, _ := strings.Cut(token, "~")
	return session
}

func (a *pairAPI) isDead(token string) bool {
	_, is := a.dead.Load(token)
	return is
}

func (a *pairAPI) endPair(r *http.Request) {
	a.dead.Store(cmp.Or(apitest.BearerOf(r), r.Header.Get("X-Access")), true)
	a.dead.Store(r.FormValue("refresh"), true)
}

func (a *pairAPI) logOut(w http.ResponseWriter, r *http.Request) {
	if a.isDead(apitest.BearerOf(r)) {
		w.WriteHeader(cmp.Or(a.staleStatus, http.StatusUnauthorized))
		return
	}
	a.endPair(r)
	if a.endsSession {
		a.sessions.End(sessionOf(apitest.BearerOf(r)))
	}
}

func (a *pairAPI) refresh(w http.ResponseWriter, r *http.Request) {
	token := r.FormValue("refresh")
	if a.isDead(token) && a.detectsReuse {
		a.sessions.End(sessionOf(token))
	}
	if a.isDead(token) || !a.sessions.IsLive(sessionOf(token)) {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	if a.rotates {
		a.endPair(r)
	}
	a.issue(w, sessionOf(token))
}

func (a *pairAPI) check(w http.ResponseWriter, r *http.Request) {
	token := apitest.BearerOf(r)
	if a.isDead(token) {
		w.WriteHeader(http.StatusUnauthorized)
		return
	}
	r.Header.Set("Authorization", "Bearer "+sessionOf(token))
	a.sessions.Replica(a.delay).ServeHTTP(w, r)
}

func (a *pairAPI) serve(t *testing.T) apiclient.Description {
	mux := http.NewServeMux()
	mux.HandleFunc("POST /login", func(w http.ResponseWriter, _ *http.Request) { a.issue(w, a.sessions.Issue()) })
	mux.HandleFunc("GET /me", a.check)
	mux.HandleFunc("POST /logout", a.logOut)
	mux.HandleFunc("POST /refresh", a.refresh)

	d := apitest.Serve(t, mux)
	d.TokenFrom = "json:access"
	d.Logout = "POST /logout refresh={json:refresh}"
	d.Refresh = "POST /refresh refresh={json:refresh}"
	d.RefreshHeaders = []string{"X-Access: {json:access}"}
	return d
}

func TestAThiefWhoRefreshesBeforeTheLogout(t *testing.T) {
	t.Parallel()
	const escapes = "failed: a thief who refreshes before the logout keeps access"
	const isStopped = "The token was never accepted after its logout's answer"

	for name, test := range map[string]struct {
		api      *pairAPI
		want     string
		mustFail bool
	}{
		"outlives a logout of one pair":  {&pairAPI{}, escapes, true},
		"waits for a token that differs": {&pairAPI{hasNoIDs: true}, escapes, true},
		"takes over a rotating session":  {&pairAPI{rotates: true, endsSession: true}, "refreshed again", true},
		"keeps only an access token":     {&pairAPI{endsSession: true, delay: time.Hour}, "worked 300ms after", true},
		"ends with the session":          {&pairAPI{endsSession: true}, isStopped, false},
		"ends when reuse is detected":    {&pairAPI{rotates: true, detectsReuse: true}, isStopped, false},
		"has a longer window":            {&pairAPI{endsSession: true, delay: 150 * ms}, "still got in for 1", false},
	} {
		inVirtualTime(t, name, func(t *testing.T) {
			r, err := measureOnce(t, test.api.serve(t))
			expectText(t, r.Conclusion, test.want)
			expectText(t, r.Text(), "before one more logout")
			if strings.HasPrefix(r.Conclusion, escapes) != test.mustFail || (err != nil) != test.mustFail {
				t.Errorf("the error is %v, and the verdict is %q", err, r.Conclusion)
			}
			if isQualified := strings.Contains(r.Text(), "access token alone"); isQualified == (test.want == isStopped) {
				t.Errorf("the table's title does not fit the verdict:\n%s", r.Text())
			}
		})
	}

	inVirtualTime(t, "gets no verdict from a server's error", func(t *testing.T) {
		api := &pairAPI{rotates: true, staleStatus: http.StatusInternalServerError}
		_, err := measureOnce(t, api.serve(t))
		expectText(t, fmt.Sprint(err), "log out after the thief's refresh", "500")
	})
}

// The logout ends the session's refresh token, and only the access token that it gets.
func TestAnExpiryDoesNotStopAThiefWhoHasRefreshed(t *testing.T) {
	inVirtualTime(t, "tokens live for two seconds", func(t *testing.T) {
		var dead sync.Map
		isDead := func(token string) bool {
			_, is := dead.Load(token)
			return is
		}
		issue := func(w http.ResponseWriter, refresh string) {
			claims := jwt.MapClaims{"jti": apitest.NewJWT(), "exp": time.Now().Add(2 * time.Second).Unix()}
			access, _ := jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString([]byte("key"))
			fmt.Fprintf(w, `{"access":%q,"refresh":%q}`, access, refresh)
		}

		mux := http.NewServeMux()
		mux.HandleFunc("POST /login", func(w http.ResponseWriter, _ *http.Request) { issue(w, apitest.NewJWT()) })
		mux.HandleFunc("GET /me", func(w http.ResponseWriter, r *http.Request) {
			if token := apitest.BearerOf(r); isDead(token) || !time.Now().Before(apiclient.ExpiryOf(token)) {
				w.WriteHeader(http.StatusUnauthorized)
			}
		})
		mux.HandleFunc("POST /logout", func(_ http.ResponseWriter, r *http.Request) {
			dead.Store(apitest.BearerOf(r), true)
			dead.Store(r.FormValue("refresh"), true)
		})
		mux.HandleFunc("POST /refresh", func(w http.ResponseWriter, r *http.Request) {
			if isDead(r.FormValue("refresh")) {
				w.WriteHeader(http.StatusBadRequest)
				return
			}
			issue(w, r.FormValue("refresh"))
		})

		d := apitest.Serve(t, mux)
		d.TokenFrom = "json:access"
		d.Logout = "POST /logout refresh={json:refresh}"
		d.Refresh = "POST /refresh refresh={json:refresh}"
		_, err := measureAPI(t, d, fewLogouts)
		expectText(t, fmt.Sprint(err), "log out after the thief's refresh", "still worked when it expired")
	})
}
