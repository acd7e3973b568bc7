package guard_test

import (
	"fmt"
	"testing"
	"time"

	"rescind/guard"
	"rescind/rescindtest"
	"rescind/token"
)

// Every token has the same jti, and UserClaim is unset although sub does not always name the user.
func TestSharedIDEndsOneLoginWhereverTheUserIs(t *testing.T) {
	shapes := func(user string) [][2]claims { // of an access token and its refresh token
		return [][2]claims{
			{{"uid": user}, {"uid": user}},
			{{"email": user}, {"email": user}},
			{{"sub": "login", "UserId": user}, {"sub": "login", "UserId": user}},
			{{"sub": "login", "id": user, "username": "n" + user}, {"id": user}},
			{{"sub": user}, {"user_id": user}},
			{{"sub": user, "uid": "u" + user}, {"sub": user}},
			{{"sub": user}, {"sub": user}},
		}
	}
	for _, jti := range []string{"1", "shop", "3f2b8c1e-7a54-4d09-b6e3-91c0d5a7f842"} {
		for shape := range shapes("") {
			login := func(user string) (access, refresh string) {
				pair := shapes(user)[shape]
				return mint(merged(pair[0], claims{"jti": jti})), mint(merged(pair[1], claims{"jti": jti, "type": "refresh"}))
			}
			for _, by := range []string{"access", "refresh", "claims"} {
				t.Run(fmt.Sprint(jti, "/", shape, "/", by), func(t *testing.T) { trySharedID(t, login, by) })
			}
		}
	}
}

func trySharedID(t *testing.T, login func(user string) (access, refresh string), by string) {
	withNode(t, guard.Config{}, func(t *testing.T, g *guard.Guard, _ *rescindtest.Node) {
		wantLogin := func(user string, err error) {
			t.Helper()
			access, refresh := login(user)
			wantErr(t, errOf(g.Check(t.Context(), access)), err)
			wantErr(t, errOf(g.CheckRefresh(t.Context(), refresh)), err)
		}
		switch access, refresh := login("ada"); by {
		case "access":
			want(t, call(g.Logout, "/", access), 200, "")
		case "refresh":
			wantErr(t, g.LogoutToken(t.Context(), refresh), nil)
		case "claims":
			c := guard.Claims{Raw: access, User: "users/ada", IssuedAt: time.Now(), ExpiresAt: time.Now().Add(time.Hour)}
			wantErr(t, g.LogoutClaims(t.Context(), c), nil)
		}
		wantLogin("ada", token.ErrRevoked) // The clock stands still, so these are the same tokens.
		wantLogin("bob", nil)
		<-time.After(time.Second)
		wantLogin("ada", nil)
	})
}
