package cluster

import (
	"fmt"
	"testing"
	"time"

	"rescind"
	"rescind/internal/testing/sqlmodel"
)

// A zone fails with the primary and with the replica that has just confirmed a logout. The standby lacks that row, and
// no survivor has read it.
func TestSurvivorsStoreTheLogoutOfAFailedZone(t *testing.T) {
	for _, isLarge := range []bool{false, true} {
		for _, stopsAtOnce := range []bool{false, true} {
			t.Run(fmt.Sprintf("large=%v,stop=%v", isLarge, stopsAtOnce), func(t *testing.T) {
				inVirtualTime(t, func(t *testing.T) { testFailedZone(t, isLarge, stopsAtOnce) })
			})
		}
	}
}

func testFailedZone(t *testing.T, isLarge, stopsAtOnce bool) {
	r := newDatabaseRig(t, 3)
	if isLarge {
		r.enlarge()
	}
	time.Sleep(time.Second) // The survivors read all earlier rows.

	standby := r.database.Dump()
	for _, link := range r.links[1:] {
		link.SetFaults(sqlmodel.Faults{IsDown: true})
	}
	r.revoke(0, "last", rescind.AckDefault)
	cutOff(r.nodes[0], true)
	r.links[0].SetFaults(sqlmodel.Faults{IsSilent: true})
	time.Sleep(3 * time.Second)

	r.database.Restore(standby)
	for i := 1; i < len(r.nodes); i++ {
		r.links[i].SetFaults(sqlmodel.Faults{})
		if stopsAtOnce {
			r.nodes[i].Close()
		}
	}
	time.Sleep(7 * time.Second)
	wantVerdict(t, r.add(withoutGossip), tokenOf("last"), rescind.Revoked)
}

func TestHealthyFleetStoresEachLogoutOnce(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		const logouts = 50
		r := newDatabaseRig(t, 3)
		before := len(r.database.Dump().Log)
		for i := range logouts {
			r.revoke(i%3, fmt.Sprint(i), rescind.AckDefault)
			time.Sleep(70 * time.Millisecond)
		}
		r.nodes[0].Close()

		time.Sleep(10 * time.Second)
		if rows := len(r.database.Dump().Log) - before; rows != logouts {
			t.Errorf("%d logouts take %d rows", logouts, rows)
		}
	})
}
