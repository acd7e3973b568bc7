package sqlstore

// These tests restore the dumps of an application with package sessions, which .ci/recorder/logins.go describes. No
// replica gets a cluster key, so each needs the stored one.

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/guard"
	"rescind/guard/sessions"
	"rescind/guard/sqlguard"
	"rescind/internal/storage/sqllog"
	"rescind/internal/testing/recorded"
	"rescind/internal/testing/sqltest"
	"rescind/token"
)

// releasedLogin is the first session of a recorded user.
type releasedLogin struct {
	Tokens []sessions.Tokens  // These are the results of the login and of each refresh.
	Listed []sessions.Session // These are the user's live sessions.
}

func (l releasedLogin) newest() sessions.Tokens { return l.Tokens[len(l.Tokens)-1] }

var recordedProgram = program{open: func(ctx context.Context, cfg guard.Config) (*guard.Guard, error) {
	return sqlguard.Open(ctx, recorded.LoginSettings(cfg))
}}

func eachDumpWithLogins(t *testing.T, test func(*testing.T, *recorded.Recording, *sqltest.Database)) {
	recorded.Each(t, func(t *testing.T, r *recorded.Recording) {
		if !r.HasLogins {
			return
		}
		for _, kind := range []sqltest.Kind{sqltest.Postgres, sqltest.MariaDB} {
			t.Run(string(kind), func(t *testing.T) {
				t.Parallel()
				d := sqltest.New(t, kind)
				admin(t, d, string(r.Read(t, "logins/"+string(kind)+".sql")))
				test(t, r, d)
			})
		}
	})
}

// withReleasedLogins runs test with a replica whose clock starts a minute after the recording, and each user's login.
func withReleasedLogins(t *testing.T, test func(*testing.T, sessionApp, map[string]releasedLogin)) {
	eachDumpWithLogins(t, func(t *testing.T, r *recorded.Recording, d *sqltest.Database) {
		var logins map[string]releasedLogin
		r.Decode(t, "logins/"+string(d.Server.Kind)+".json", &logins)
		r.InBubble(t, func(t *testing.T, _ *recorded.Recording) {
			replica := recordedProgram.start(t, d)
			test(t, sessionsOf(t, replica.Guard, sessions.Config{MaxPerUser: 1}), logins)
		})
	})
}

func TestReleasedLoginsOpenWhole(t *testing.T) {
	withReleasedLogins(t, func(t *testing.T, a sessionApp, logins map[string]releasedLogin) {
		for user, want := range map[string]error{
			"new":                   nil,
			"refreshed once":        nil,
			"refreshed twice":       nil,
			"forced to refresh":     token.ErrExpired,
			"ended":                 token.ErrRevoked,
			"logged out":            token.ErrRevoked,
			"logged out everywhere": token.ErrRevoked,
			"displaced":             token.ErrRevoked,
		} {
			login := logins[user]
			if listed := a.list(t, user); !slices.EqualFunc(listed, login.Listed, isSameSession) {
				t.Errorf("%s: the list is %v, want %v", user, listed, login.Listed)
			}
			if _, err := a.guard.Check(t.Context(), login.newest().AccessToken); !errors.Is(err, want) {
				t.Errorf("%s: the access token gets %v, want %v", user, err, want)
			}

			if want != token.ErrRevoked {
				a.wantToGoOn(t, login.newest())
			} else if _, err := a.tryRefresh(t, login.newest()); token.Status(err) != http.StatusUnauthorized {
				t.Errorf("%s: the refresh gets %v", user, err)
			}
		}
	})
}

func isSameSession(a, b sessions.Session) bool {
	hasSameTimes := a.LoggedInAt.Equal(b.LoggedInAt) && a.RefreshedAt.Equal(b.RefreshedAt)
	return hasSameTimes && a.ID == b.ID && a.Device == b.Device && a.IP == b.IP
}

// wantToGoOn checks that a recorded session rotates its token, keeps the claims of its login, and can log out.
func (a sessionApp) wantToGoOn(t *testing.T, tokens sessions.Tokens) {
	t.Helper()
	next := must(a.tryRefresh(t, tokens))(t)
	if next.SessionID != tokens.SessionID || next.RefreshToken == tokens.RefreshToken {
		t.Errorf("the refresh of session %s has not rotated its token", tokens.SessionID)
	}

	must(a.guard.Check(t.Context(), next.AccessToken))(t)
	claims := jwt.MapClaims{}
	if _, _, err := jwt.NewParser().ParseUnverified(next.AccessToken, claims); claims["tenant"] != "acme" {
		t.Errorf("the new access token has the claims %v: %v", claims, err)
	}

	repeatUntilStored(t, a.guard.LogoutToken, next.RefreshToken)
	a.wantEnded(t, next)
}

func TestReleasedRefreshTokensTellARetryFromATheft(t *testing.T) {
	withReleasedLogins(t, func(t *testing.T, a sessionApp, logins map[string]releasedLogin) {
		retried := logins["refreshed once"]
		if next := must(a.tryRefresh(t, retried.Tokens[0]))(t); next.RefreshToken != retried.newest().RefreshToken {
			t.Error("a retry gets another successor than the release has issued")
		}

		stolen := logins["refreshed twice"]
		if _, err := a.tryRefresh(t, stolen.Tokens[0]); !errors.Is(err, token.ErrReused) {
			t.Errorf("a token that has been replaced twice gets %v", err)
		}
		a.wantEnded(t, stolen.newest())
	})
}

// A command has only the database's URL, and runs before any replica has written its own settings.
func TestReleasedKeyAndSettingsServeACommand(t *testing.T) {
	eachDumpWithLogins(t, func(t *testing.T, _ *recorded.Recording, d *sqltest.Database) {
		_, settings, err := sqllog.Inspect(t.Context(), poolOf(t, d.URL()), "rescind", nil, time.Now)
		if err != nil || len(settings) != 1 {
			t.Fatalf("the stored settings are %v: %v", settings, err)
		}
		if s := settings[0]; s.Lifetime != time.Hour || !strings.Contains(s.Claims, `"uid"`) {
			t.Errorf("the stored settings are %+v", s)
		}
		operatorOf(d.URL()).succeeds(t, "suspend mallory")

		replica := recordedProgram.start(t, d)
		replica.wantLogged(t, "shares no secret|raises the list|an empty list beside", false)
		a := sessionsOf(t, replica.Guard, sessions.Config{})
		if _, err := a.Login(t.Context(), "mallory", sessions.Options{}); !errors.Is(err, token.ErrSuspended) {
			t.Errorf("the login of the suspended user gets %v", err)
		}
	})
}
