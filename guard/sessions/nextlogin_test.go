package sessions_test

import (
	"context"
	"net/http"
	"testing"
	"time"

	"rescind/guard"
	"rescind/guard/sessions"
	"rescind/rescindtest"
	"rescind/token"
)

// restOfSecond is how long a logout waits for the next second at the start of inVirtualTime.
const restOfSecond = 500 * time.Millisecond

// contextOf returns the context that a handler behind Protect gets for a token.
func (a app) contextOf(raw string) context.Context {
	return token.NewContext(a.t.Context(), must(a.guard.Check(a.t.Context(), raw)))
}

// wantNextLogin fails unless a login that begins now works, as it does after a change of the password.
func (a app) wantNextLogin(user string) {
	a.t.Helper()
	next, err := a.Login(a.t.Context(), user, sessions.Options{AuthenticatedAt: time.Now()})
	wantNil(a.t, err)
	a.wantLive(next)
}

func TestOnlyTheUsersOwnSessionSkipsTheWaitForTheNextSecond(t *testing.T) {
	logOutAda := func(a app, ctx context.Context) { wantNil(a.t, a.guard.LogoutUser(ctx, "ada")) }
	post := func(a app, body string, headers ...string) {
		a.request("POST /logout-everywhere", body, headers...).wantStatus(http.StatusOK)
	}
	for name, c := range map[string]struct {
		logOut func(a app, ada sessions.Tokens)
		want   time.Duration
	}{
		"the access token":  {func(a app, ada sessions.Tokens) { post(a, "", bearer(ada)) }, time.Millisecond},
		"the refresh token": {func(a app, ada sessions.Tokens) { post(a, form(ada)) }, time.Millisecond},
		"the cookie":        {func(a app, ada sessions.Tokens) { post(a, "", cookie(ada)) }, time.Millisecond},
		"LogoutUser": {
			func(a app, ada sessions.Tokens) { logOutAda(a, a.contextOf(ada.AccessToken)) }, time.Millisecond,
		},

		"the application's token beside the cookie": {
			func(a app, ada sessions.Tokens) { post(a, "", "Authorization: Bearer "+ownToken("ada"), cookie(ada)) },
			restOfSecond,
		},
		"LogoutUser with the application's token": {
			func(a app, _ sessions.Tokens) { logOutAda(a, a.contextOf(ownToken("ada"))) }, restOfSecond,
		},
		"LogoutUser with another user's session": {
			func(a app, _ sessions.Tokens) { logOutAda(a, a.contextOf(a.login("bob").AccessToken)) }, restOfSecond,
		},
		"LogoutUser without a token": {func(a app, _ sessions.Tokens) { logOutAda(a, a.t.Context()) }, restOfSecond},
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T) {
				a := newApp(t, sessions.Config{Cookie: "refresh"})
				ada := a.login("ada")
				thief := a.login("ada")
				withWholeSeconds := sessions.Tokens{AccessToken: ownToken("ada")}

				began := time.Now()
				c.logOut(a, ada)
				if took := time.Since(began); took != c.want {
					t.Errorf("the logout takes %v, want %v", took, c.want)
				}
				a.wantEnded(ada, thief)
				wantIs(t, a.check(withWholeSeconds), token.ErrRevoked)
				a.wantNextLogin("ada")
			})
		})
	}
}

func TestLogoutWithoutATokenNeedNotWaitIfSessionsMintAllTokens(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		a := newApp(t, sessions.Config{}, func(c *guard.Config) { c.Issuer.IssuedAtPrecision = time.Millisecond })
		thief := a.login("ada")

		began := time.Now()
		wantNil(t, a.guard.LogoutUser(t.Context(), "ada"))
		if took := time.Since(began); took != time.Millisecond {
			t.Errorf("the logout takes %v", took)
		}
		a.wantEnded(thief)
		a.wantNextLogin("ada")
	})
}

// nodeBehind is a node whose peers' clocks are ahead.
type nodeBehind struct {
	*rescindtest.Node
	by time.Duration
}

func (n nodeBehind) ClocksAhead() time.Duration { return n.by }

// A replica whose clock is ahead has dated the thief's login in the future. The logout covers that time, and waits for
// it.
func TestPasswordChangeAllowsForAClockThatIsAhead(t *testing.T) {
	const ahead = 200 * time.Millisecond
	inVirtualTime(t, func(t *testing.T) {
		a := appOn(t, nodeBehind{Node: rescindtest.NewNode(time.Now), by: ahead}, sessions.Config{})
		ctx := a.contextOf(a.login("ada").AccessToken)

		began := time.Now()
		wantNil(t, a.guard.LogoutUser(ctx, "ada"))
		if took := time.Since(began); took != ahead+time.Millisecond {
			t.Errorf("the logout takes %v", took)
		}
		_, err := a.Login(t.Context(), "ada", sessions.Options{AuthenticatedAt: began.Add(ahead)})
		wantIs(t, err, token.ErrSuperseded)
		a.wantNextLogin("ada")
	})
}

// nodeAhead is a node that has a peer whose clock is behind.
type nodeAhead struct {
	*rescindtest.Node
	by time.Duration
}

func (n nodeAhead) ClocksBehind() time.Duration { return n.by }

func TestPasswordChangeWaitsForAClockThatIsBehind(t *testing.T) {
	for behind, want := range map[time.Duration]time.Duration{
		50 * time.Millisecond: 51 * time.Millisecond,
		time.Second:           time.Second + time.Millisecond,
		2 * time.Minute:       time.Second + time.Millisecond,
	} {
		inVirtualTime(t, func(t *testing.T) {
			a := appOn(t, nodeAhead{Node: rescindtest.NewNode(time.Now), by: behind}, sessions.Config{})
			ctx := a.contextOf(a.login("ada").AccessToken)

			began := time.Now()
			wantNil(t, a.guard.LogoutUser(ctx, "ada"))
			if took := time.Since(began); took != want {
				t.Errorf("beside a clock that is %v behind, the logout takes %v, want %v", behind, took, want)
			}
			for _, thiefBegan := range []time.Time{began, began.Add(-behind)} {
				_, err := a.Login(t.Context(), "ada", sessions.Options{AuthenticatedAt: thiefBegan})
				wantIs(t, err, token.ErrSuperseded)
			}
			if behind <= time.Second {
				_, err := a.Login(t.Context(), "ada", sessions.Options{AuthenticatedAt: time.Now().Add(-behind)})
				wantNil(t, err)
			}
		})
	}
}
