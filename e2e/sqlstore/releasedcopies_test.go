package sqlstore

import (
	"context"
	"encoding/base64"
	"strings"
	"testing"

	"rescind/guard"
	"rescind/guard/sqlguard"
	"rescind/internal/testing/recorded"
	"rescind/internal/testing/sqltest"
)

// A script has stored a ban, perhaps with a copy, beside a parent's settings; .ci/recorder/copies.go describes them.
func TestReleasedCopiesOfABanOpenWhole(t *testing.T) {
	withKey := program{open: func(ctx context.Context, cfg guard.Config) (*guard.Guard, error) {
		variables := map[string]string{"RESCIND_CLUSTER_KEY": base64.StdEncoding.EncodeToString(recorded.Key)}
		cfg.Getenv = func(name string) string { return variables[name] }
		return sqlguard.Open(ctx, recorded.LoginSettings(cfg))
	}}

	recorded.Each(t, func(t *testing.T, r *recorded.Recording) {
		if !r.HasCopies {
			return
		}
		for _, kind := range []sqltest.Kind{sqltest.Postgres, sqltest.MariaDB} {
			t.Run(string(kind), func(t *testing.T) {
				t.Parallel()
				d := sqltest.New(t, kind)
				admin(t, d, string(r.Read(t, "copies/"+string(kind)+".sql")))

				r.InBubble(t, func(t *testing.T, _ *recorded.Recording) {
					api := withKey.start(t, d)
					wantBan(t, api.Guard, recorded.Issuer, true)
					wantBan(t, api.Guard, guard.DefaultIssuer, !r.HasStatement)

					repeatUntilStored(t, api.Reinstate, "mallory")
					wantBan(t, api.Guard, recorded.Issuer, false)
					wantBan(t, api.Guard, guard.DefaultIssuer, false)
				})
				if claims := admin(t, d, "SELECT claims FROM rescind_settings"); !strings.Contains(claims, `"parent"`) {
					t.Errorf("the parent's settings have become %s", claims)
				}
			})
		}
	})
}

func wantBan(t *testing.T, g *guard.Guard, issuer string, want bool) {
	t.Helper()
	status := must(g.Verifier().Report().ExplainSubject(issuer, "mallory"))(t)
	if isBanned := !status.SuspendedUntil.IsZero(); isBanned != want {
		t.Errorf("under the issuer %s: %s", issuer, status.Why())
	}
}
