package sqlstore

// These tests restore sessions that a release has just rotated; .ci/recorder/rotations.go describes them.

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"rescind/guard/sessions"
	"rescind/internal/testing/recorded"
	"rescind/internal/testing/sqltest"
	"rescind/token"
)

// withReleasedRotations runs test with a replica whose clock starts that long after the last rotation.
func withReleasedRotations(
	t *testing.T, after time.Duration, test func(*testing.T, sessionApp, map[string]releasedLogin),
) {
	recorded.Each(t, func(t *testing.T, r *recorded.Recording) {
		if !r.HasRotations {
			return
		}
		for _, kind := range []sqltest.Kind{sqltest.Postgres, sqltest.MariaDB} {
			t.Run(string(kind), func(t *testing.T) {
				t.Parallel()
				d := sqltest.New(t, kind)
				admin(t, d, string(r.Read(t, "rotations/"+string(kind)+".sql")))
				var rotations struct {
					At     time.Time
					Logins map[string]releasedLogin
				}
				r.Decode(t, "rotations/"+string(kind)+".json", &rotations)

				synctest.Test(t, func(t *testing.T) {
					time.Sleep(time.Until(rotations.At.Add(after)))
					replica := recordedProgram.start(t, d)
					test(t, sessionsOf(t, replica.Guard, sessions.Config{Cookie: "refresh"}), rotations.Logins)
				})
			})
		}
	})
}

func TestReleasedRotationsContinueTheirBurst(t *testing.T) {
	withReleasedRotations(t, 0, func(t *testing.T, a sessionApp, logins map[string]releasedLogin) {
		overtaken := logins["overtaken"]
		_, err := a.Refresh(t.Context(), overtaken.Tokens[0].RefreshToken)
		if token.Status(err) != http.StatusServiceUnavailable {
			t.Errorf("a request that its own burst has overtaken gets %v", err)
		}
		for _, user := range []string{"overtaken", "rotated twice"} {
			newest := logins[user].newest()
			if next := must(a.tryRefresh(t, newest))(t); next.RefreshToken != newest.RefreshToken {
				t.Errorf("%s: the token is rotated again within its burst", user)
			}
		}

		if _, err := a.tryRefresh(t, logins["rotated twice"].Tokens[0]); !errors.Is(err, token.ErrReused) {
			t.Errorf("a token that two separate bursts have replaced gets %v", err)
		}
	})
}

func TestReleasedRotationsEndTheirBurst(t *testing.T) {
	withReleasedRotations(t, time.Minute, func(t *testing.T, a sessionApp, logins map[string]releasedLogin) {
		newest := logins["rotated twice"].newest()
		if next := must(a.tryRefresh(t, newest))(t); next.RefreshToken == newest.RefreshToken {
			t.Error("the token is not rotated after its burst")
		}
		if _, err := a.tryRefresh(t, logins["overtaken"].Tokens[0]); !errors.Is(err, token.ErrReused) {
			t.Errorf("an overtaken token gets %v after its burst", err)
		}
	})
}

func TestReleasedPhonesGetNoCookie(t *testing.T) {
	withReleasedRotations(t, time.Minute, func(t *testing.T, a sessionApp, logins map[string]releasedLogin) {
		for user, wantCookies := range map[string]int{"phone": 0, "rotated twice": 1} {
			answer := httptest.NewRecorder()
			a.Respond(answer, must(a.tryRefresh(t, logins[user].newest()))(t), nil)
			if cookies := len(answer.Result().Cookies()); cookies != wantCookies {
				t.Errorf("%s: the refresh sets %d cookies, want %d", user, cookies, wantCookies)
			}
		}
	})
}
