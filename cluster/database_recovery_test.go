package cluster

import (
	"fmt"
	"testing"
	"time"

	"rescind"
	"rescind/internal/testing/sqlmodel"
)

// The manual promises this time after a failover. Package e2e/database has the same faults with real servers, and
// package sqldb those of a pool whose idle connections are all dead.
const maxRecovery = 20 * time.Second

func TestMembersRecoverSoonAfterTheirDatabase(t *testing.T) {
	for name, fault := range map[string]sqlmodel.Faults{"down": {IsDown: true}, "silent": {IsSilent: true}} {
		for _, outage := range []time.Duration{time.Second, 10 * time.Second, time.Minute} {
			t.Run(fmt.Sprint(name, " for ", outage), func(t *testing.T) {
				inVirtualTime(t, func(t *testing.T) { testRecovery(t, fault, outage) })
			})
		}
	}
}

func testRecovery(t *testing.T, fault sqlmodel.Faults, outage time.Duration) {
	r := newDatabaseRig(t, 1)
	r.add(withStrictChecks)
	r.settle()
	setFaults := func(f sqlmodel.Faults) {
		for _, link := range r.links {
			link.SetFaults(f)
		}
	}

	setFaults(fault)
	time.AfterFunc(outage, func() { setFaults(sqlmodel.Faults{}) })
	deadline := time.Now().Add(outage + maxRecovery)
	time.Sleep(outage / 2)

	hasRecovered := func(i int) bool {
		_, err := r.nodes[i].Revoke(t.Context(), logoutOf(fmt.Sprint(i)), rescind.AckDefault)
		return err == nil && r.nodes[i].Check(tokenOf("live")) == rescind.Valid
	}
	for !hasRecovered(0) || !hasRecovered(1) {
		if time.Now().After(deadline) {
			break
		}
		time.Sleep(100 * time.Millisecond)
	}
	if late := time.Since(deadline); late > 0 {
		t.Fatalf("the members have not recovered %v after the database", maxRecovery+late)
	}
	wantVerdict(t, r.nodes[1], tokenOf("0"), rescind.Revoked)
	wantVerdict(t, r.nodes[0], tokenOf("1"), rescind.Revoked)
}

// The writer is the first to notice that the database is back, and no gossip delivers its logout.
func TestFirstLogoutAfterAnOutageIsInEffectEverywhere(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		r := newDatabaseRig(t, 0)
		r.add(withoutGossip)
		other := r.add(withoutGossip)
		strict := r.add(func(c *Config) {
			withoutGossip(c)
			withStrictChecks(c)
		})
		r.settle()

		for round := range 10 {
			for _, link := range r.links {
				link.SetFaults(sqlmodel.Faults{IsDown: true})
			}
			time.Sleep(3*time.Second + time.Duration(round)*100*time.Millisecond)
			r.links[0].SetFaults(sqlmodel.Faults{})
			time.Sleep(2 * time.Second)
			for _, link := range r.links {
				link.SetFaults(sqlmodel.Faults{})
			}

			id := fmt.Sprint(round)
			r.revoke(0, id, rescind.AckDefault)
			wantVerdict(t, other, tokenOf(id), rescind.Revoked)
			wantVerdict(t, strict, tokenOf("live"), rescind.Valid)
			time.Sleep(10 * time.Second)
		}
	})
}
