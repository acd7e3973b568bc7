package engine

import (
	"strings"
	"testing"
	"time"

	"rescind"
	"rescind/internal/freshness"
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
	_, err := Config{DataDir: t.TempDir(), StrictChecks: true}.withDefaults()
	if err == nil || !strings.Contains(err.Error(), "needs a database") {
		t.Errorf("got %v, want an error that asks for a database", err)
	}
}
