package guard_test

import (
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"rescind/cluster"
	"rescind/guard"
)

// A caller of the guard's handlers adds one record for a session and one for its user, however many tokens it has.
func TestRepeatedLogoutsShareTheirRecords(t *testing.T) {
	t.Parallel()
	node := openMember(t, cluster.Config{DataDir: t.TempDir()})
	g := newGuard(t, node, guard.Config{})
	for records, handler := range []http.HandlerFunc{me(g), g.Logout, g.LogoutEverywhere} {
		for i := range 3 {
			call(handler, "/", mint(claims{"sub": "ada", "sid": fmt.Sprint(records), "jti": fmt.Sprint(records, i)}))
		}
		if got := node.Status().Total; got != records {
			t.Fatalf("the node counts %d revocations, want %d", got, records)
		}
	}
}

// These tokens make each call store several records: they have auth_time, and name their user twice.
func TestALogoutAndABanCountOnceEach(t *testing.T) {
	t.Parallel()
	node := openMember(t, cluster.Config{DataDir: t.TempDir()})
	g := newGuard(t, node, guard.Config{UserClaim: "uid"})
	events := node.Watch(t.Context())
	login := time.Now().Unix()

	eve := mint(claims{"sub": "eve@shop.example", "uid": "eve", "sid": "1", "auth_time": login})
	want(t, call(me(g), "/", eve), 200, "")
	ada := mint(claims{"sub": "ada@shop.example", "uid": "ada", "sid": "2", "auth_time": login})
	want(t, call(g.Logout, "/", ada), 200, "")
	wantErr(t, g.Suspend(t.Context(), "eve"), nil)

	status := node.Status()
	if status.Total != 2 || status.Counters.Revoked != 2 || status.Records < 5 {
		t.Errorf("the node counts %v, has accepted %v, and holds %d records", status.Revocations, status.Accepted,
			status.Records)
	}

	node.Close()
	var kinds []cluster.EventKind
	for e := range events {
		kinds = append(kinds, e.Kind)
	}
	if !slices.Equal(kinds, []cluster.EventKind{cluster.EventRevoked, cluster.EventDecided, cluster.EventEnded}) {
		t.Errorf("the events are %v", kinds)
	}
}
