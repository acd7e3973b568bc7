//go:build linux

package alerts_test

import (
	"fmt"
	"testing"

	"rescind/cmd/node/e2e/internal/launch"
	"rescind/internal/protocol/fleet"
	"rescind/internal/testing/sqltest"
)

// The fleet crosses the threshold in both directions while users log out. Inserted registrations make it large.
func TestAHealthyLargeFleetFiresNoAlert(t *testing.T) {
	if !*alerts {
		t.Skip("it runs with -alerts, as in .ci/step alerts")
	}
	database := sqltest.New(t, sqltest.Postgres)
	f := newFixture(t, build(t, "v1.0.0"))
	for i := range 4 {
		f.add(fmt.Sprint("replica", i), object{
			"store.kind":  "sql",
			"store.url":   database.URL(),
			"data.dir":    "",
			"gossip.bind": launch.FreeAddr(f),
		}).start()
	}

	f.expectNoAlertDuring(func() {
		f.nodes[0].keepRevoking()
		_, err := database.Admin(`INSERT INTO rescind_peers
			SELECT 'rescind', n, '', 1e12 FROM generate_series(1, 100) AS n`)
		f.must(err)
		f.awaitTrue(`min(rescind_members{state="alive"}) >= %d`, fleet.LargeFrom)
		f.awaitQuiet()

		for _, n := range f.nodes[1:] {
			n.restart()
			n.awaitReady()
		}
		f.awaitQuiet()

		_, err = database.Admin("DELETE FROM rescind_peers WHERE node BETWEEN 1 AND 100")
		f.must(err)
		f.awaitTrue(`count(rescind_members{state="alive"} == 3) == 4`)
	})
}
