package outages

import (
	"testing"
	"time"

	"rescind/cmd/node/e2e/internal/site"
	"rescind/internal/testing/sqltest"
)

const (
	outageLength = time.Minute
	freezeLength = 35 * time.Second // This exceeds the 30 s that a registration lasts.

	// aftermath is long enough for a node to become stale after a fault has ended.
	aftermath = maxJetStreamLag + time.Second
)

// outages holds the ways in which a database fails for every replica.
var outages = map[string]func(*fleet) (repair func()){
	"down": func(f *fleet) func() {
		f.Database.Crash()
		return f.Database.Restart
	},
	"read-only": func(f *fleet) func() {
		f.setReadOnly("ON")
		return func() { f.setReadOnly("OFF") }
	},
}

func (f *fleet) setReadOnly(value string) {
	if f.database == sqltest.MariaDB {
		f.Database.SQL("SET GLOBAL read_only = " + value)
		return
	}
	f.Database.SQL("ALTER SYSTEM SET default_transaction_read_only = " + value)
	f.Database.SQL("SELECT pg_reload_conf()")
}

// company is what runs on a database that fails.
type company struct {
	mode
	nodes    int
	hasJob   bool // A program with sqlguard is open too. Its own checks may fail.
	oneStops bool // A replica stops cleanly in the middle of the outage.
}

func TestDatabaseOutage(t *testing.T) {
	site.OnlyLong(t)
	t.Parallel()
	for name, c := range map[string]company{
		"1 replica":             {mode: postgres, nodes: 1},
		"3 replicas":            {mode: postgres, nodes: 3},
		"3 replicas on MariaDB": {mode: mariaDB, nodes: 3},
		"a follower":            {mode: followers, nodes: 3},
		"a clean stop":          {mode: postgres, nodes: 3, oneStops: true},
		"a job":                 {mode: postgres, nodes: 3, hasJob: true},
	} {
		for how, inject := range outages {
			t.Run(name+"/"+how, func(t *testing.T) {
				t.Parallel()
				c.outlast(t, inject)
			})
		}
	}
}

// TestLargeFleetOutage has so many replicas that they exchange no heartbeats while the database works. It needs the
// machine to itself.
func TestLargeFleetOutage(t *testing.T) {
	site.OnlyLong(t)
	for how, inject := range outages {
		t.Run(how, func(t *testing.T) { company{mode: postgres, nodes: 52}.outlast(t, inject) })
	}
}

func (c company) outlast(t *testing.T, inject func(*fleet) (repair func())) {
	f := newFleet(t, c.mode, c.nodes)
	if c.hasJob {
		job := f.AddNode()
		makeLight(job)
		f.Run(job)
	}
	u := f.start()
	site.Release(f.Good()...) // The site's spot checks would add a load that grows with the fleet.
	site.Release(f.Ended()...)
	f.Observe(aftermath) // The replicas find each other.
	if seen := u.soFar(); seen.refused > 0 {
		t.Fatalf("a good request was refused before the fault, as on a machine that is too busy: %s", seen.firstRefusal)
	}

	f.Note("the database fails")
	repair := inject(f)
	f.Observe(outageLength / 2)
	if c.oneStops {
		u.leave(f.nodes[0])
		f.nodes[0].Terminate()
	}
	f.Observe(outageLength / 2)
	f.Note("the database is repaired")
	repair()

	if seen := f.expectService(u); seen.failedLogouts == 0 {
		t.Error("every logout got 200, so the database has not failed")
	}
}

func TestRollingUpgrade(t *testing.T) {
	site.OnlyLong(t)
	if *previousAPI == "" {
		t.Skip("the test needs -outages.previous")
	}
	t.Parallel()
	for _, m := range []mode{postgres, memory} {
		t.Run(m.name, func(t *testing.T) {
			t.Parallel()
			f := newFleet(t, m, 3)
			f.Program.Path = *previousAPI
			u := f.start()

			f.Program.Path = ""
			for _, old := range f.nodes {
				u.visit(f.Run(f.AddNode())[0])
				u.leave(old)
				old.Terminate()
				f.Observe(aftermath)
			}
			f.expectLogouts(f.expectService(u))
		})
	}
}

// TestAllKilled starts its users once the new nodes are ready. Only nodes with disks return on their old machines.
func TestAllKilled(t *testing.T) {
	site.OnlyLong(t)
	t.Parallel()
	for _, m := range []mode{postgres, mariaDB, memory, disks, jetStream} {
		t.Run(m.name, func(t *testing.T) {
			t.Parallel()
			f := newFleet(t, m, 3)
			f.start().finish()

			f.Kill(f.nodes...)
			if !m.hasDisks {
				f.nodes = f.AddNodes(3)
			}
			if m == memory {
				site.Release(f.Good()...)
				// The old addresses refuse, as a firewall would. As half of the seeds, they would keep the list provisional.
				f.Env = append(f.Env, site.Seeds(site.GossipPort, f.nodes...))
			}
			u := f.newUsers(f.Run(f.nodes...)...)
			f.Observe(freezeLength) // The new nodes outlive the registrations of the old ones.
			f.expectLogouts(f.expectService(u))
		})
	}
}

// TestFrozenReplica leaves requests waiting at the frozen replica, so that they are the first thing it does on waking.
func TestFrozenReplica(t *testing.T) {
	site.OnlyLong(t)
	t.Parallel()
	for _, m := range []mode{postgres, mariaDB, light} {
		t.Run(m.name, func(t *testing.T) {
			t.Parallel()
			f := newFleet(t, m, 3)
			u := f.start()

			f.nodes[2].Freeze()
			f.Observe(freezeLength)
			f.nodes[2].Thaw()
			f.expectService(u)
		})
	}
}

// expectService lets the users go on for a while, and fails the test if any good request was refused.
func (f *fleet) expectService(u *users) tally {
	f.T.Helper()
	f.Observe(aftermath)
	seen := u.finish()
	f.T.Logf("measured: %s: %v", f.T.Name(), seen)

	f.expectNoLateToken(seen)
	if seen.refused > 0 {
		f.T.Errorf("%d good requests were refused, want none; the first was sent %s, and the last %s",
			seen.refused, seen.firstRefusal, seen.lastRefusal.Format("15:04:05.000"))
	}
	return seen
}

func (f *fleet) expectLogouts(seen tally) {
	f.T.Helper()
	if seen.failedLogouts > 0 {
		f.T.Errorf("%d logouts did not get 200, want none; the first was sent %s", seen.failedLogouts, seen.firstFailure)
	}
}
