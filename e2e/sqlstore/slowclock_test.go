package sqlstore

import (
	"errors"
	"testing"
	"time"

	"rescind/cluster"
	"rescind/guard"
	"rescind/guard/sessions"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/sqltest"
	"rescind/token"
)

func TestTheNextLoginWorksAtASlowClock(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		lag       time.Duration
		hasGossip bool
	}{
		"with gossip":    {lag: 50 * time.Millisecond, hasGossip: true},
		"without gossip": {lag: 800 * time.Millisecond}, // The logout itself takes 400 ms.
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := sqltest.New(t, sqltest.Postgres)
			slowNow := func() time.Time { return time.Now().Add(-c.lag) }
			start := func(now func() time.Time) (replica, sessionApp) {
				changes := []func(*cluster.Config){func(c *cluster.Config) { c.Now = now }}
				if c.hasGossip {
					changes = append(changes, withGossip())
				}
				r := open(t, d, changes...)
				cfg := guard.Config{Secret: secret, Lifetime: time.Hour, Logger: r.log.logger()}
				g := must(guard.New(t.Context(), r.Node, cfg))(t)
				t.Cleanup(func() { g.Close() })
				return r, sessionsOf(t, g, sessions.Config{})
			}
			hereNode, here := start(time.Now)
			_, slow := start(slowNow)
			fixtures.Eventually(t, "the lag is known", func() bool {
				return hereNode.ClocksBehind() >= c.lag && (!c.hasGossip || hereNode.knowsAPeer())
			})

			for _, user := range []string{"ada", "bob", "eve"} {
				owner := must(here.guard.Check(t.Context(), here.login(t, user, sessions.Options{}).AccessToken))(t)
				thief := sessions.Options{AuthenticatedAt: slowNow()}
				fixtures.Eventually(t, "the logout", func() bool {
					return here.guard.LogoutUser(token.NewContext(t.Context(), owner), user) == nil
				})

				if _, err := slow.Login(t.Context(), user, sessions.Options{AuthenticatedAt: slowNow()}); err != nil {
					t.Errorf("the next login gets %v", err)
				}
				if _, err := slow.Login(t.Context(), user, thief); !errors.Is(err, token.ErrSuperseded) {
					t.Errorf("a login that began before the logout gets %v", err)
				}
			}
		})
	}
}
