package sqlstore

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind"
	"rescind/cluster"
	"rescind/guard"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/sqltest"
	"rescind/token"
)

func TestReplicaThatCannotReadBecomesStale(t *testing.T) {
	t.Parallel()
	d := sqltest.New(t, sqltest.Postgres)
	db := poolOf(t, d.URL())
	db.SetMaxOpenConns(1)
	r := must(tryOpen(t, db, rejectStale))(t)
	held := must(db.Conn(t.Context()))(t)
	r.eventuallyFinds(t, "token", rescind.Stale)
	held.Close()
	r.eventuallyFinds(t, "token", rescind.Valid)
}

// The deadline ends long before the other replica's next read.
func TestDeadlineDoesNotShortenTheWaitForReplicas(t *testing.T) {
	t.Parallel()
	replicas := openTogether(t, sqltest.New(t, sqltest.Postgres), 2)
	var attempts, confirmed int
	fixtures.Eventually(t, "six logouts are confirmed", func() bool {
		attempts++
		id := fmt.Sprint(attempts)
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
		defer cancel()
		if _, err := replicas[0].tryRevoke(ctx, id); err != nil {
			t.Log(err) // A busy machine can delay some commits for too long.
			return false
		}
		confirmed++
		replicas[1].wantEnforced(t, id)
		return confirmed == 6
	})
}

func TestLogoutOfAUserCoversAFastClock(t *testing.T) {
	eachServer(t, func(t *testing.T, d *sqltest.Database) {
		const lead = 5 * time.Second
		fastNow := func() time.Time { return time.Now().Add(lead) }
		here := open(t, d)
		fast := open(t, d, func(c *cluster.Config) { c.Now = fastNow })
		fixtures.Eventually(t, "the lead is known", func() bool { return here.ClocksAhead() > lead-100*time.Millisecond })
		wantError(t, errors.New(fast.log.String()), "clock differs from the database's")

		for _, hasAuthTime := range []bool{false, true} {
			user := fmt.Sprint("user-", hasAuthTime)
			g := must(guard.New(t.Context(), here.Node, guard.Config{
				Secret: secret, Lifetime: time.Hour, Issuer: token.TrustedIssuer{AuthTime: hasAuthTime},
				Logger: here.log.logger(),
			}))(t)
			defer g.Close()

			login := fastNow().Add(-100 * time.Millisecond).Unix()
			claims := jwt.MapClaims{"sub": user, "sid": user, "iat": login, "auth_time": login, "exp": login + 600}
			raw := must(jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString(secret))(t)
			fixtures.Eventually(t, "the logout", func() bool { return g.LogoutUser(t.Context(), user) == nil })
			if _, err := g.Check(t.Context(), raw); !errors.Is(err, token.ErrRevoked) {
				t.Errorf("with AuthTime %v, the token of the fast replica gets %v", hasAuthTime, err)
			}
		}
	})
}
