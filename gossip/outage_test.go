package gossip

import "testing"

// A replica may be registered in the database, although it has never been a peer.
func TestAnUnknownReplicaHasReportedNoOutage(t *testing.T) {
	a, _ := twoWithKeys(t)
	if report := a.SharedLog().OutageOf(12345); report != (OutageReport{}) {
		t.Errorf("the report is %+v, want none", report)
	}
}
