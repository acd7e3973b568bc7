package sessions_test

import (
	"bytes"
	"context"
	"fmt"
	"iter"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rescind/cluster"
	"rescind/follow/follower"
	"rescind/follow/stream"
	"rescind/guard"
	"rescind/internal/server/httpapi"
	"rescind/internal/testing/apitest"
	"rescind/internal/testing/fixtures"
	"rescind/token"
	"rescind/token/issuer"
	"rescind/token/signing"
)

var quiet = slog.New(slog.DiscardHandler)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// following is a follower with the two methods of httpapi.Node that no logout calls.
type following struct{ *follower.Node }

func (following) Status() cluster.Status { return cluster.Status{} }

func (following) Watch(context.Context) iter.Seq[cluster.Event] {
	return func(func(cluster.Event) bool) {}
}

// device holds the tokens of one login.
type device struct{ access, expired, refresh string }

// entrance is a guard or a server, with one way to log users in.
type entrance struct {
	http.Handler
	verifier *token.Verifier
	logIn    func(user string) device
}

// foreignLogin returns a function that logs users in at an application's own issuer. pairs changes the claims of the
// refresh token, and sessions says whether the tokens have sid.
func foreignLogin(t *testing.T, sessions bool, pairs ...any) func(string) device {
	var logins atomic.Int64
	return func(user string) device {
		id, sid := fmt.Sprint(user, logins.Add(1)), any(nil)
		if sessions {
			sid = id
		}
		sign := func(kind string, more ...any) string {
			all := append([]any{"sub", user, "sid", sid, "jti", kind + id, "token_type", kind}, more...)
			return apitest.Sign(t, "JWT", apitest.Claims(all...))
		}
		expired := sign("access", "jti", "old"+id, "iat", time.Now().Unix()-7200, "exp", time.Now().Unix()-3600)
		return device{sign("access"), expired, sign("refresh", pairs...)}
	}
}

// entrancesAt returns the guards and servers at one node.
func entrancesAt(t *testing.T, node interface {
	httpapi.Node
	guard.Node
}) map[string]entrance {
	g := must(guard.New(t.Context(), node, guard.Config{
		Secret: apitest.Secret, Lifetime: 24 * time.Hour, Logger: quiet, AllowMissing: []string{"sub", "sid"},
		TokenFrom: []token.Extractor{token.Bearer, token.FromHeader("X-Token"), token.FromCookie("jwt")},
	}))
	t.Cleanup(func() { g.Close() })
	guarded := http.NewServeMux()
	guarded.HandleFunc("/v1/session", g.Logout)
	guarded.HandleFunc("/v1/sessions", g.LogoutEverywhere)

	own := must(issuer.New(issuer.Config{
		Issuer: "https://own.example", Keys: must(signing.Generate()), Checker: node, Revoker: node, Logger: quiet,
	}))
	verifier := must(token.NewVerifier(t.Context(), token.VerifierConfig{
		Checker: node, Logger: quiet, Issuers: []token.TrustedIssuer{
			own.Trust(),
			{Issuer: apitest.Issuer, Audience: []string{"api"}, Algorithms: []string{"HS256"}, HS256Secret: apitest.Secret},
		},
	}))
	t.Cleanup(verifier.Close)
	server := apitest.New(t, withPlaces, func(c *httpapi.Config) {
		c.Node, c.Verifier, c.Sessions, c.Logger = node, verifier, own, quiet
	}).Handler
	return map[string]entrance{
		"guard":              {guarded, g.Verifier(), foreignLogin(t, true)},
		"guard without sid":  {guarded, g.Verifier(), foreignLogin(t, false)},
		"guard without sub":  {guarded, g.Verifier(), foreignLogin(t, false, "sub", nil)},
		"server":             {server, verifier, foreignLogin(t, true)},
		"server without sid": {server, verifier, foreignLogin(t, false)},
		"own issuer": {server, verifier, func(user string) device {
			pair := must(own.Login(t.Context(), user, issuer.LoginOptions{}))
			return device{access: pair.AccessToken, refresh: pair.RefreshToken}
		}},
	}
}

// logOut repeats a logout while the parent is too slow for it, as a client would. A guard ignores the timeout.
func (e entrance) logOut(path, headers, body string) (got *httptest.ResponseRecorder) {
	fixtures.Poll(func() bool {
		got = e.send(path, headers, body)
		return !strings.Contains(got.Body.String(), "problem:pending")
	})
	return got
}

// send sends a logout whose headers are given as lines, through a proxy.
func (e entrance) send(path, headers, body string) *httptest.ResponseRecorder {
	r, w := httptest.NewRequest("DELETE", path+"?timeout=30s", strings.NewReader(body)), httptest.NewRecorder()
	r.RemoteAddr, r.Header["X-Forwarded-For"] = "127.0.0.1:1", []string{"10.0.0.1"}
	for line := range strings.SplitSeq(headers, "\n") {
		if name, value, ok := strings.Cut(line, ": "); ok {
			r.Header.Add(name, value)
		}
	}
	e.ServeHTTP(w, r)
	return w
}

func (e entrance) refreshes(d device) bool {
	_, err := e.verifier.ForRefresh().Verify(d.refresh)
	return err == nil
}

// refreshPlaces has the headers and the body of each way to send a refresh token, whose halves are HEAD and TAIL.
var refreshPlaces = map[string][2]string{
	"JSON":          {"Content-Type: application/json", `{"refresh_token":"HEADTAIL"}`},
	"JSON as text":  {"Content-Type: text/plain", `{"refreshToken":"HEADTAIL"}`},
	"untyped JSON":  {"", `{"refresh":"HEADTAIL"}`},
	"form":          {"Content-Type: application/x-www-form-urlencoded", "a=b&refresh_token=HEADTAIL"},
	"foreign page":  {"Sec-Fetch-Site: cross-site", "refresh=HEADTAIL"},
	"cookie":        {"Cookie: jwt=HEADTAIL", ""},
	"split cookie":  {"Cookie: jwt.0=HEAD; jwt.1=TAIL", ""},
	"header":        {"X-Token: HEADTAIL", ""},
	"Authorization": {"Authorization: Bearer HEADTAIL", ""},
	"multipart": {"Content-Type: multipart/form-data; boundary=x",
		"--x\r\nContent-Disposition: form-data; name=\"refreshToken\"\r\n\r\nHEADTAIL\r\n--x--\r\n"},
	"cross-site cookie": {"Cookie: jwt=HEADTAIL\nSec-Fetch-Site: cross-site", ""},
}

// checkLogout logs a new user out with a good refresh token in place, beside an access token in the given state.
func (e entrance) checkLogout(t *testing.T, user, path, place, state string) {
	d, other := e.logIn(user), e.logIn(user)
	access, header := map[string]string{
		"malformed": "undefined", "too large": d.access + strings.Repeat("x", 33<<10), "expired": d.expired,
		"forged": d.access[:len(d.access)-8] + "AAAAAAAA", "logged out": d.access, "valid": d.access,
	}[state], "Authorization: Bearer "
	switch {
	case state == "missing", state == "expired" && access == "":
		header = ""
	case place == "Authorization":
		header = "X-Token: "
	}
	if !e.refreshes(d) {
		t.Errorf("%s: the refresh token is not good", user)
	}
	if state == "logged out" {
		e.logOut("/v1/session", header+access, "")
	}
	fill := strings.NewReplacer("HEAD", d.refresh[:70], "TAIL", d.refresh[70:]).Replace
	got := e.logOut(path, header+access+"\n"+fill(refreshPlaces[place][0]), fill(refreshPlaces[place][1]))

	userless, everywhere := strings.Contains(user, "without sub"), path == "/v1/sessions"
	succeeded := got.Code/100 == 2
	mayRefuse := place == "cross-site cookie" || userless && everywhere
	switch {
	case e.refreshes(d) && (succeeded || got.Code == 401 || !mayRefuse):
		t.Errorf("%s: the refresh token lives after %d %s", user, got.Code, got.Body)
	case everywhere && state == "logged out" && got.Code == http.StatusForbidden: // It has spared the later logins.
	case !succeeded && !mayRefuse && state != "empty" && state != "too large":
		t.Errorf("%s: got %d %s", user, got.Code, got.Body)
	case succeeded && !userless && state != "logged out" && e.refreshes(other) == everywhere:
		t.Errorf("%s: the other device refreshes: %v", user, everywhere)
	}
}

func TestLogoutEndsARefreshTokenWhereverItIsSent(t *testing.T) {
	t.Parallel()
	key := bytes.Repeat([]byte{7}, 32)
	member := must(cluster.Open(t.Context(), cluster.Config{
		Drivers: apitest.BlankDisks,
		DataDir: t.TempDir(), Key: key, Followers: &cluster.Followers{Listen: "127.0.0.1:0"}, Logger: quiet,
		EmptyUntil: fixtures.EmptyUntil(),
	}))
	defer member.Close()
	child := must(follower.Open(t.Context(), follower.Config{
		Parents: []string{member.FollowAddr()}, Key: stream.DeriveKeys(key, "rescind").FollowerText(), Logger: quiet,
	}))
	defer child.Close()
	var cases sync.WaitGroup
	slots := make(chan struct{}, 400) // "Log out everywhere" waits for the next second, so many cases run at once.
	for role, entrances := range map[string]map[string]entrance{
		"member": entrancesAt(t, member), "follower": entrancesAt(t, following{child}),
	} {
		for name, e := range entrances {
			for place := range refreshPlaces {
				for _, state := range []string{
					"missing", "empty", "malformed", "too large", "forged", "expired", "logged out", "valid",
				} {
					for _, path := range []string{"/v1/session", "/v1/sessions"} {
						slots <- struct{}{}
						cases.Go(func() {
							e.checkLogout(t, strings.Join([]string{role, name, path, place, state}, ", "), path, place, state)
							<-slots
						})
					}
				}
			}
		}
	}
	cases.Wait()
}

func TestLogoutDoesNotAnswer401ToATokenThatItHasNotRead(t *testing.T) {
	e := entrance{Handler: apitest.New(t).Handler}
	consumed := entrance{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.Body = http.NoBody
		e.ServeHTTP(w, r)
	})}
	raw := apitest.RefreshToken(t)
	for _, path := range []string{"/v1/session", "/v1/sessions"} {
		for name, got := range map[string]*httptest.ResponseRecorder{
			"other field":   e.logOut(path, "", `{"token":"`+raw+`"}`),
			"nested field":  e.logOut(path, "Authorization: Bearer null", `{"data":{"refresh_token":"`+raw+`"}}`),
			"opaque token":  e.logOut(path, "", `{"refresh_token":"opaque"}`),
			"large body":    e.logOut(path, "", "refresh_token="+raw+"&a="+strings.Repeat("x", 81<<10)),
			"other cookie":  e.logOut(path, "Authorization: Bearer undefined\nCookie: renew="+raw, ""),
			"consumed body": consumed.logOut(path, "", "refresh_token="+raw),
		} {
			if got.Code != http.StatusBadRequest {
				t.Errorf("%s at %s: got %d %s", name, path, got.Code, got.Body)
			}
		}
		apitest.WantStatus(t, e.logOut(path, "", "{}"), http.StatusUnauthorized)
	}
}

func TestRefreshTokenForAnotherAudienceEndsOnlyItsSession(t *testing.T) {
	for path, status := range map[string]int{"/v1/session": 200, "/v1/sessions": 400} {
		r := apitest.New(t)
		e := entrance{Handler: r.Handler}
		apitest.WantStatus(t, e.logOut(path, "Authorization: Bearer "+apitest.AccessToken(t, "aud", "other"), ""), 403)
		apitest.WantStatus(t, e.logOut(path, "Authorization: Bearer "+apitest.RefreshToken(t, "aud", "other"), ""), status)
		apitest.WantStatus(t, r.Ask("/v1/check", apitest.AccessToken(t)), 401)
		apitest.WantStatus(t, r.Ask("/v1/check", apitest.AccessToken(t, "sid", "other")), 200)
	}
}

// A refresh token that was exchanged, or whose session has ended, may be a stolen one.
func TestOldRefreshTokenOfTheOwnIssuerEndsNoLaterLogin(t *testing.T) {
	for _, ending := range []string{"refresh", "logout", "password change", "end-others"} {
		for earlierRefreshes := range 4 { // The first uses have records of their own, and later ones share a counter.
			dir := t.TempDir()
			synctest.Test(t, func(t *testing.T) {
				ctx := t.Context()
				node := must(cluster.Open(ctx, cluster.Config{
					Drivers: apitest.BlankDisks,
					DataDir: dir, Logger: quiet,
					EmptyUntil: fixtures.EmptyUntil(),
				}))
				defer node.Close()
				own := must(issuer.New(issuer.Config{
					Issuer: "https://own.example", Keys: must(signing.Generate()), Checker: node, Revoker: node,
				}))
				verifier := must(token.NewVerifier(ctx, token.VerifierConfig{
					Checker: node, Issuers: []token.TrustedIssuer{own.Trust()},
				}))
				defer verifier.Close()
				r := apitest.New(t, func(c *httpapi.Config) { c.Node, c.Verifier, c.Sessions = node, verifier, own })
				e := entrance{Handler: r.Handler}
				stolen := logIn(t, own, "")
				for range earlierRefreshes {
					time.Sleep(time.Second)
					stolen = must(own.Refresh(ctx, stolen.RefreshToken))
				}
				time.Sleep(time.Second)
				successor := stolen
				switch ending {
				case "refresh":
					successor = must(own.Refresh(ctx, stolen.RefreshToken))
				case "logout":
					e.logOut("/v1/session", "", "refresh_token="+stolen.RefreshToken)
				case "password change":
					must(own.PasswordChanged(ctx, must(verifier.Verify(stolen.AccessToken)).Token.Subject, time.Time{}, 0))
				case "end-others":
					if _, _, err := own.LogoutOthers(ctx, logIn(t, own, "").RefreshToken, issuer.RefreshOptions{}, 0); err != nil {
						t.Fatal(err)
					}
				}
				time.Sleep(time.Minute)
				later := logIn(t, own, "")
				got := e.logOut("/v1/sessions", "", "refresh_token="+stolen.RefreshToken)
				_, ended := own.Refresh(ctx, successor.RefreshToken)
				if _, err := verifier.Verify(later.AccessToken); err != nil || ended == nil {
					t.Errorf("%s after %d refreshes: %d; the later login gets %v, and the old session %v",
						ending, earlierRefreshes, got.Code, err, ended)
				}
			})
		}
	}
}
