package sqlstore

import (
	"testing"
	"time"

	"rescind/cluster"
	"rescind/internal/testing/recorded"
	"rescind/internal/testing/sqltest"
)

// The log has a creation record and a raise of the lifetime; .ci/recorder/creation.go describes them.
func TestReleasedStartTimeAndRaise(t *testing.T) {
	recorded.Each(t, func(t *testing.T, r *recorded.Recording) {
		if !r.HasCreation {
			return
		}
		for _, kind := range []sqltest.Kind{sqltest.Postgres, sqltest.MariaDB} {
			t.Run(string(kind), func(t *testing.T) {
				t.Parallel()
				d := sqltest.New(t, kind)
				admin(t, d, string(r.Read(t, "creation/"+string(kind)+".sql")))

				r.InBubble(t, func(t *testing.T, r *recorded.Recording) {
					n := open(t, d, func(c *cluster.Config) {
						c.Key = recorded.Key
						c.MaxLifetime = recorded.RaisedLifetime
						c.EmptyUntil = time.Time{}
					})
					r.WantHistory(t, "replica", n.Node, string(kind))
				})
			})
		}
	})
}
