package outages

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"rescind/cmd/node/e2e/internal/site"
	"rescind/internal/testing/sqltest"
)

// faultLength exceeds the lag that a node may have. In the long run, it also exceeds the 30 s after which replicas
// forget a silent one.
func faultLength() time.Duration {
	if site.IsLong() {
		return 45 * time.Second
	}
	return 15 * time.Second
}

// TestCutOff separates one or two of three nodes from the rest and from the store. Two such nodes still reach each
// other. With followers, the one is the follower, and the two are the follower and one of its parents.
func TestCutOff(t *testing.T) {
	t.Parallel()
	for _, m := range []mode{postgres, mariaDB, light, followers, memory, disks, jetStream} {
		for _, count := range []int{1, 2} {
			t.Run(fmt.Sprintf("%s/%d of 3", m.name, count), func(t *testing.T) {
				if m != postgres || count != 1 {
					site.OnlyLong(t)
				}
				t.Parallel()
				f := newFleet(t, m, 3)
				u := f.start()

				f.Separate(site.Drop, f.nodes[3-count:]...)
				u.logOut(f.nodes[0]) // The earliest logout of a fault can pass for the longest time.
				f.Observe(faultLength())

				f.Repair()
				f.expectRecovery(u)
			})
		}
	}
}

// setPassword changes the replicas' password, and ends their connections.
func (f *fleet) setPassword(password string) {
	statements := map[sqltest.Kind]string{
		sqltest.Postgres: "ALTER ROLE %[1]s PASSWORD '%[2]s'; " +
			"SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = '%[1]s'",
		sqltest.MariaDB: "ALTER USER %[1]s IDENTIFIED BY '%[2]s'; KILL USER %[1]s",
	}
	f.Database.SQL(fmt.Sprintf(statements[f.database], sqltest.User, password))
}

// TestChangedPassword locks all replicas out together, which must not count as an outage of the database: a new replica
// has the new password, and confirms logouts. Its gossip does not reach the others, which is the worst case.
func TestChangedPassword(t *testing.T) {
	site.OnlyLong(t)
	t.Parallel()
	for _, m := range []mode{postgres, mariaDB} {
		t.Run(m.name, func(t *testing.T) {
			t.Parallel()
			f := newFleet(t, m, 3)
			u := f.start()
			successor := f.AddNode()
			successor.API.DSN = strings.Replace(successor.API.DSN, ":"+sqltest.Password+"@", ":changed@", 1)
			successor.Filter(site.From(f.nodes...) + site.Drop)
			for _, n := range f.nodes {
				n.Filter(site.From(successor) + site.Drop)
			}

			f.setPassword("changed")
			f.Run(successor)
			u.visit(successor)
			f.Observe(faultLength())

			u.leave(successor)
			successor.Stop()
			f.setPassword(sqltest.Password)
			f.expectRecovery(u)
		})
	}
}

// expectRecovery judges a fault that was repaired just now, and in which some node had to refuse checks.
func (f *fleet) expectRecovery(u *users) {
	f.T.Helper()
	repaired := time.Now()
	f.Observe(2 * maxRecovery) // A node must not relapse.
	seen := u.finish()
	recovery := max(0, seen.lastRefusal.Sub(repaired))
	f.T.Logf("measured: %s: %v; the last refusal came %.2f s after the repair", f.T.Name(), seen, recovery.Seconds())

	f.expectNoLateToken(seen)
	if seen.refused == 0 {
		f.T.Error("no node refused a good request during the fault, want 503 from those that were out of touch")
	}
	if recovery > maxRecovery {
		f.T.Errorf("a good request was refused %v after the repair, want at most %v", recovery, maxRecovery)
	}
}
