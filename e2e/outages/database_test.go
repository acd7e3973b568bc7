package outages

import (
	"net/http"
	"testing"
	"time"

	"rescind/cmd/node/e2e/internal/api"
	"rescind/cmd/node/e2e/internal/site"
)

// These tests let a fault of the database meet an event in the life of a replica.

// outlastFault lets a fault of the database last beyond the registrations, and demands service throughout.
func (f *fleet) outlastFault(u *users, inject func(*fleet) (repair func())) {
	f.T.Helper()
	f.Note("the database fails")
	repair := inject(f)
	f.Observe(freezeLength)
	f.Note("the database is repaired")
	repair()
	if seen := f.expectService(u); seen.failedLogouts == 0 {
		f.T.Error("every logout got 200, so the database has not failed")
	}
}

func TestOutageAfterARestart(t *testing.T) {
	site.OnlyLong(t)
	t.Parallel()
	for name, c := range map[string]company{
		"1 replica":             {mode: postgres, nodes: 1},
		"3 replicas":            {mode: postgres, nodes: 3},
		"3 replicas on MariaDB": {mode: mariaDB, nodes: 3},
	} {
		for how, inject := range outages {
			t.Run(name+"/"+how, func(t *testing.T) {
				t.Parallel()
				f := newFleet(t, c.mode, c.nodes)
				u := f.start()

				crashed := f.nodes[0]
				u.leave(crashed)
				crashed.Kill()
				u.visit(f.Run(crashed)[0])
				f.Observe(5 * time.Second)
				f.outlastFault(u, inject)
			})
		}
	}
}

func TestOutageRightAfterAStart(t *testing.T) {
	site.OnlyLong(t)
	t.Parallel()
	for _, m := range []mode{postgres, mariaDB} {
		t.Run(m.name, func(t *testing.T) {
			t.Parallel()
			f := newFleet(t, m, 2)
			u := f.start()

			u.visit(f.Run(f.AddNode())[0])
			f.outlastFault(u, outages["down"])
		})
	}
}

// fillPools makes each application hold all connections that it can get.
func (f *fleet) fillPools() {
	for _, n := range f.nodes {
		n.Expect("filling the pool", n.Send("POST /exhaust-pool", ""), http.StatusOK)
	}
}

func (f *fleet) releasePools() {
	for _, n := range f.nodes {
		n.Expect("releasing the pool", n.Send("POST /release-pool", ""), http.StatusOK)
	}
}

// TestFullPools adds a replica whose gossip does not reach the others, which is the worst case.
func TestFullPools(t *testing.T) {
	site.OnlyLong(t)
	t.Parallel()
	for driver, m := range map[string]mode{api.Pgx: postgres, api.Pgxpool: postgres, api.MySQL: mariaDB} {
		t.Run(driver, func(t *testing.T) {
			t.Parallel()
			f := newFleet(t, m, 2)
			for _, n := range f.nodes {
				n.API.Driver = driver
			}
			u := f.start()
			added := f.AddNode()
			added.Filter(site.From(f.nodes...) + site.Drop)

			f.fillPools()
			u.visit(f.Run(added)[0])
			f.Observe(freezeLength)
			f.releasePools()
			f.expectLogouts(f.expectService(u))
		})
	}
}

func TestLostDatabaseUnderFullPools(t *testing.T) {
	site.OnlyLong(t)
	t.Parallel()
	f := newFleet(t, postgres, 3)
	u := f.start()

	f.fillPools()
	f.outlastFault(u, func(f *fleet) (repair func()) {
		f.Database.Filter(site.From(f.nodes...) + site.Drop)
		return func() {
			f.Database.Filter()
			f.releasePools()
		}
	})
}

// The others refuse checks while the replica hangs, because they cannot tell that from a partition.
func TestHangAndStopInAnOutage(t *testing.T) {
	site.OnlyLong(t)
	t.Parallel()
	f := newFleet(t, postgres, 3)
	u := f.start()
	f.Database.Crash()
	f.Observe(maxRecovery)

	hung := f.nodes[2]
	u.leave(hung)
	hung.Freeze()
	f.Observe(13 * time.Second)
	hung.Thaw()
	thawed := time.Now()
	hung.Terminate()
	f.Observe(freezeLength)

	seen := u.finish()
	recovery := max(0, seen.lastRefusal.Sub(thawed))
	t.Logf("measured: %s: %v; the last refusal came %.2f s after the hang", t.Name(), seen, recovery.Seconds())
	f.expectNoLateToken(seen)
	if recovery > maxRecovery {
		t.Errorf("a good request was refused %v after the hang, want at most %v", recovery, maxRecovery)
	}
}
