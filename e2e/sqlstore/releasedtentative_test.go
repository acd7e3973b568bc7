package sqlstore

import (
	"errors"
	"strings"
	"testing"
	"time"

	"rescind/guard/sessions"
	"rescind/internal/storage/sqllog"
	"rescind/internal/testing/recorded"
	"rescind/internal/testing/sqltest"
	"rescind/token"
)

// Only a script has used the database; .ci/recorder/tentative.go describes it.
func TestReleasedTentativeSettingsOpenWhole(t *testing.T) {
	recorded.Each(t, func(t *testing.T, r *recorded.Recording) {
		if !r.HasTentative {
			return
		}
		for _, kind := range []sqltest.Kind{sqltest.Postgres, sqltest.MariaDB} {
			t.Run(string(kind), func(t *testing.T) {
				t.Parallel()
				d := sqltest.New(t, kind)
				admin(t, d, string(r.Read(t, "tentative/"+string(kind)+".sql")))

				_, settings, err := sqllog.Inspect(t.Context(), poolOf(t, d.URL()), "rescind", nil, time.Now)
				if err != nil || len(settings) != 1 {
					t.Fatalf("the stored settings are %v: %v", settings, err)
				}
				if s := settings[0]; s.Issuer != recorded.Issuer || !strings.Contains(s.Claims, `"uid"`) {
					t.Errorf("the stored settings are %+v", s)
				}

				r.InBubble(t, func(t *testing.T, _ *recorded.Recording) {
					a := sessionsOf(t, recordedProgram.start(t, d).Guard, sessions.Config{})
					if _, err := a.Login(t.Context(), "mallory", sessions.Options{}); !errors.Is(err, token.ErrSuspended) {
						t.Errorf("the login of the user whom the script has suspended gets %v", err)
					}
				})
			})
		}
	})
}
