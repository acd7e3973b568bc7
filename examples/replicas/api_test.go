package main

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rescind/guard"
	"rescind/rescindtest"
)

// client calls the API without a network.
type client struct {
	*testing.T
	api     api
	handler http.Handler
}

// tokens are what a device holds.
type tokens struct{ body, refresh string }

// withAPI runs test on a virtual clock, so neither time.Sleep nor the guard waits.
func withAPI(t *testing.T, test func(client)) { withUsers(t, anybody{}, test) }

func withUsers(t *testing.T, users userTable, test func(client)) {
	synctest.Test(t, func(t *testing.T) {
		secret := []byte("a secret of thirty-two bytes ...")
		g, err := guard.New(t.Context(), rescindtest.NewNode(time.Now), guardConfig(secret))
		if err != nil {
			t.Fatal(err)
		}
		defer g.Close()
		a := api{guard: g, users: users, secret: secret}
		test(client{t, a, a.routes()})
	})
}

func (c client) expect(status int, route string, with tokens, form ...string) (got tokens) {
	c.Helper()
	method, path, _ := strings.Cut(route, " ")
	r, w := httptest.NewRequest(method, path, strings.NewReader(strings.Join(form, "&"))), httptest.NewRecorder()
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	r.Header.Set("Authorization", "Bearer "+with.body)
	r.AddCookie(&http.Cookie{Name: refreshCookie, Value: with.refresh})
	if c.handler.ServeHTTP(w, r); w.Code != status {
		c.Errorf("%s answers %d, want %d: %s", route, w.Code, status, w.Body)
	}
	return tokensIn(w)
}

func tokensIn(w *httptest.ResponseRecorder) tokens {
	got := tokens{body: w.Body.String()}
	for _, cookie := range w.Result().Cookies() {
		got.refresh = cookie.Value
	}
	return got
}

func (c client) login(user string) tokens {
	return c.expect(200, "POST /login", tokens{}, "user="+user)
}

func (c client) expectEnded(devices ...tokens) {
	c.Helper()
	for _, device := range devices {
		c.expect(401, "GET /me", device)
		c.expect(401, "POST /refresh", device)
	}
}

func TestLogoutEndsOneSession(t *testing.T) {
	withAPI(t, func(c client) {
		phone, laptop := c.login("ada"), c.login("ada")
		renewed := c.expect(200, "POST /refresh", phone)
		c.expect(200, "POST /logout", renewed)
		c.expectEnded(phone, renewed)
		c.expect(200, "GET /me", laptop)
		if metrics := c.expect(200, "GET /metrics", tokens{}).body; !strings.Contains(metrics, `result="revoked"} 4`) {
			c.Errorf("the metrics do not count the refusals:\n%s", metrics)
		}
	})
}

func TestReusedRefreshTokenEndsTheSession(t *testing.T) {
	withAPI(t, func(c client) {
		stolen := c.login("ada")
		renewed := c.expect(200, "POST /refresh", stolen)
		time.Sleep(time.Minute)
		renewed = c.expect(200, "POST /refresh", renewed)
		c.expect(200, "GET /me", renewed)
		c.expect(401, "POST /refresh", stolen)
		c.expectEnded(renewed)
	})
}

func TestRetryAfterALostAnswerKeepsTheSession(t *testing.T) {
	withAPI(t, func(c client) {
		phone := c.login("ada")
		for range 3 {
			time.Sleep(15 * time.Minute)
			c.expect(200, "POST /refresh", phone)
			time.Sleep(11 * time.Second)
			phone = c.expect(200, "POST /refresh", phone)
			c.expect(200, "GET /me", phone)
		}
	})
}

func TestLogoutEverywhereEndsARefreshInProgress(t *testing.T) {
	withAPI(t, func(c client) {
		phone, laptop, bob := c.login("ada"), c.login("ada"), c.login("bob")
		var session claims
		verified, err := c.api.guard.Rotate(c.Context(), phone.refresh)
		if err != nil || verified.Decode(&session) != nil {
			c.Fatal("the refresh has failed: ", err)
		}
		c.expect(200, "POST /logout-everywhere", laptop)
		late := httptest.NewRecorder()
		c.api.writeTokens(late, session)
		c.expectEnded(phone, laptop, tokensIn(late))
		c.expect(200, "GET /me", bob)
		c.expect(200, "GET /me", c.login("ada"))
	})
}

func TestPasswordChangeKeepsOnlyTheNewSession(t *testing.T) {
	withAPI(t, func(c client) {
		phone, link := c.login("ada"), c.expect(200, "POST /forgot-password", tokens{}, "user=ada")
		c.expect(200, "POST /refresh", c.expect(200, "POST /password", phone))
		c.expectEnded(phone)
		c.expect(401, "POST /reset-password", tokens{}, "token="+link.body)
	})
}

func TestBannedUserCannotLogIn(t *testing.T) {
	withAPI(t, func(c client) {
		if err := c.api.guard.Suspend(c.Context(), "ada"); err != nil {
			c.Fatal(err)
		}
		c.expect(401, "POST /login", tokens{}, "user=ada")
		c.login("bob")
	})
}

func TestResetLinkWorksOnce(t *testing.T) {
	withAPI(t, func(c client) {
		thief, link := c.login("ada"), c.expect(200, "POST /forgot-password", tokens{}, "user=ada")
		c.expect(401, "GET /me", link)
		c.expect(401, "POST /reset-password", tokens{}, "token="+thief.body)
		c.expect(200, "GET /me", c.expect(200, "POST /reset-password", tokens{}, "token="+link.body))
		c.expect(409, "POST /reset-password", tokens{}, "token="+link.body)
		c.expectEnded(thief)
	})
}

func TestEventStreamClosesAtLogout(t *testing.T) {
	withAPI(t, func(c client) {
		phone, stream := c.login("ada"), make(chan string)
		go func() { stream <- c.expect(200, "GET /events", phone).body }()
		synctest.Wait()
		c.expect(200, "POST /logout", phone)
		if events := <-stream; strings.Count(events, "data:") != 2 || !strings.HasSuffix(events, "data: 401\n\n") {
			c.Errorf("the stream has %q", events)
		}
	})
}
