package sqlstore

import (
	"context"
	"encoding/base64"
	"testing"

	"rescind/guard"
	"rescind/guard/sqlguard"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/recorded"
	"rescind/internal/testing/sqltest"
)

// The application was renamed, and has got a refresh window; .ci/recorder/statement.go describes it.
func TestReleasedStatementStillBinds(t *testing.T) {
	variables := map[string]string{"RESCIND_CLUSTER_KEY": base64.StdEncoding.EncodeToString(recorded.Key)}
	recorded.Each(t, func(t *testing.T, r *recorded.Recording) {
		if !r.HasStatement {
			return
		}
		for _, kind := range []sqltest.Kind{sqltest.Postgres, sqltest.MariaDB} {
			t.Run(string(kind), func(t *testing.T) {
				t.Parallel()
				d := sqltest.New(t, kind)
				admin(t, d, string(r.Read(t, "statement/"+string(kind)+".sql")))

				r.InBubble(t, func(t *testing.T, r *recorded.Recording) {
					db := poolOf(t, d.URL())
					r.WantStatement(t, func(cfg guard.Config) (*guard.Guard, error) {
						ctx, cancel := context.WithTimeout(t.Context(), fixtures.Patience)
						defer cancel()
						cfg.DB = db
						cfg.Getenv = func(name string) string { return variables[name] }
						return sqlguard.Open(ctx, cfg)
					}, string(kind))
				})
			})
		}
	})
}

// The application of .ci/recorder/logins.go has checked tokens. Its row may stand in for a statement only if its
// release keeps none.
func TestReleasedSettingsSayWhetherTheirWriterStatesNames(t *testing.T) {
	recorded.Each(t, func(t *testing.T, r *recorded.Recording) {
		if !r.HasClaims {
			return
		}
		for _, kind := range []sqltest.Kind{sqltest.Postgres, sqltest.MariaDB} {
			t.Run(string(kind), func(t *testing.T) {
				t.Parallel()
				d := sqltest.New(t, kind)
				admin(t, d, string(r.Read(t, "logins/"+string(kind)+".sql")))

				row := onlyRowOfSettings(t, d)
				if got, want := row.IsUsedByEarlierRelease(), !r.HasStatement; got != want {
					t.Errorf("the row %s stands in for a statement: %v, want %v", row.Claims, got, want)
				}
			})
		}
	})
}
