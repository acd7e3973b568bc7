package cluster

import (
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"rescind"
	"rescind/internal/protocol/freshness"
	"rescind/internal/testing/sqlmodel"
)

func withStrictChecks(c *Config) { c.StrictChecks = true }

func TestStrictMemberAcceptsNoTokenWithoutALease(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		r := newDatabaseRig(t, 1)
		strict := r.add(withStrictChecks)
		r.settle()
		r.revoke(0, "known", rescind.AckDefault)
		wantVerdict(t, strict, tokenOf("live"), rescind.Valid)

		cutOff(strict, true)
		r.links[1].SetFaults(sqlmodel.Faults{IsDown: true})
		r.revoke(0, "missed", rescind.AckDefault)
		wantVerdict(t, strict, tokenOf("missed"), rescind.Stale)
		wantVerdict(t, strict, tokenOf("known"), rescind.Revoked)
		if !strict.Status().Ready {
			t.Error("the member is not ready")
		}

		r.links[1].SetFaults(sqlmodel.Faults{})
		time.Sleep(5 * time.Second)
		wantVerdict(t, strict, tokenOf("missed"), rescind.Revoked)
		wantVerdict(t, strict, tokenOf("live"), rescind.Valid)
	})
}

// countFailedChecks checks a good token every 10 ms for the time d, and returns how often the token does not pass.
func countFailedChecks(n *Node, d time.Duration) int64 {
	var failed atomic.Int64
	var checks sync.WaitGroup
	for range d / (10 * time.Millisecond) {
		checks.Go(func() {
			if n.Check(tokenOf("live")) != rescind.Valid {
				failed.Add(1)
			}
		})
		time.Sleep(10 * time.Millisecond)
	}
	checks.Wait()
	return failed.Load()
}

func TestStrictMemberOutwaitsASlowDatabase(t *testing.T) {
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		fault        sqlmodel.Faults
		lasts, every time.Duration
	}{
		"answers after 200 ms": {fault: sqlmodel.Faults{Delay: 200 * ms}, lasts: 15 * time.Second, every: 15 * time.Second},
		"stalls for 350 ms":    {fault: sqlmodel.Faults{Delay: 350 * ms}, lasts: 350 * ms, every: 1500 * ms},
		"is down for a second": {fault: sqlmodel.Faults{IsDown: true}, lasts: time.Second, every: 2950 * ms},
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T) {
				r := newDatabaseRig(t, 0)
				strict := r.add(withStrictChecks)
				var faults sync.WaitGroup
				faults.Go(func() {
					for range 15 * time.Second / c.every {
						r.links[0].SetFaults(c.fault)
						time.Sleep(c.lasts)
						r.links[0].SetFaults(sqlmodel.Faults{})
						time.Sleep(c.every - c.lasts)
					}
				})
				if failed := countFailedChecks(strict, 15*time.Second); failed > 0 {
					t.Errorf("%d of 1500 good requests have failed", failed)
				}
				faults.Wait()
			})
		})
	}
}

func TestStrictMemberWaitsOnceInAnOutage(t *testing.T) {
	for name, c := range map[string]struct {
		fault   sqlmodel.Faults
		idleFor time.Duration // The first check arrives this long after the lease's end.
	}{
		"down":                    {fault: sqlmodel.Faults{IsDown: true}},
		"down, after a pause":     {fault: sqlmodel.Faults{IsDown: true}, idleFor: time.Second},
		"silent":                  {fault: sqlmodel.Faults{IsSilent: true}},
		"silent, after a pause":   {fault: sqlmodel.Faults{IsSilent: true}, idleFor: time.Second},
		"silent, after the limit": {fault: sqlmodel.Faults{IsSilent: true}, idleFor: 1200 * time.Millisecond},
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T) {
				r := newDatabaseRig(t, 0)
				strict := r.add(withStrictChecks)
				time.Sleep(time.Second + freshness.Window/4)
				r.links[0].SetFaults(c.fault)
				defer r.links[0].SetFaults(sqlmodel.Faults{})
				_, readAt := databaseOf(strict).Held()
				leaseEnds := readAt + freshness.Window
				time.Sleep(leaseEnds + c.idleFor - steady())

				wantVerdict(t, strict, tokenOf("live"), rescind.Stale)
				wantVerdict(t, strict, tokenOf("live"), rescind.Stale)
				want := max(c.idleFor, 1100*time.Millisecond)
				if expiredFor := steady() - leaseEnds; (expiredFor - want).Abs() > freshness.TickEvery {
					t.Errorf("the checks end %v after the lease, want %v", expiredFor, want)
				}
			})
		})
	}
}

func TestStrictChecksCanBeSwitchedOnAndLimitStaleness(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		r := newDatabaseRig(t, 1)
		n := r.nodes[0]
		if err := n.SetPolicy(Policy{StrictChecks: true, MaxStaleness: freshness.Window / 4}); err != nil {
			t.Fatal(err)
		}
		r.links[0].SetFaults(sqlmodel.Faults{Delay: freshness.Window/4 + time.Millisecond})
		defer r.links[0].SetFaults(sqlmodel.Faults{})
		time.Sleep(time.Second)
		wantVerdict(t, n, tokenOf("live"), rescind.Stale)
	})
}

func TestStrictChecksNeedADatabase(t *testing.T) {
	_, err := Config{DataDir: t.TempDir(), StrictChecks: true}.resolved()
	if err == nil || !strings.Contains(err.Error(), "needs a database") {
		t.Errorf("got %v, want an error that asks for a database", err)
	}
}
