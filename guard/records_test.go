package guard_test

import (
	"fmt"
	"net/http"
	"testing"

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
