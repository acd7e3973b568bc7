package sqlstore

import (
	"testing"

	"rescind"
	"rescind/internal/protocol/fleet"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/sqltest"
)

// The database loses a confirmed logout that the survivor has only by gossip. Its author stays registered, says no
// goodbye, and cannot reach the database any more. Package cluster tests how soon a running survivor stores the logout.
func TestStoppingSurvivorStoresALostLogout(t *testing.T) {
	t.Parallel()
	for name, others := range map[string]int{"small": 0, "large": fleet.LargeFrom} {
		t.Run(name, func(t *testing.T) {
			eachServer(t, func(t *testing.T, d *sqltest.Database) { testStoppingSurvivor(t, d, others) })
		})
	}
}

func testStoppingSurvivor(t *testing.T, d *sqltest.Database, others int) {
	start := func() (r replica, cutOff func() (reconnect func() error)) {
		db := poolOf(t, d.URL())
		db.SetMaxOpenConns(1)
		return must(tryOpen(t, db, withGossip()))(t), func() func() error { return must(db.Conn(t.Context()))(t).Close }
	}
	author, cutOffAuthor := start()
	survivor, cutOffSurvivor := start()
	fixtures.Eventually(t, "the replicas meet", func() bool { return author.knowsAPeer() && survivor.knowsAPeer() })
	if others > 0 {
		pretendReplicas(t, d, others)
		fixtures.Eventually(t, "both are quiet", func() bool { return author.isQuiet() && survivor.isQuiet() })
	}

	reconnectSurvivor := cutOffSurvivor()
	replicated := admin(t, d, "SELECT MAX(seq) FROM rescind_log")
	author.revoke(t, "last")
	reconnectAuthor := cutOffAuthor()
	defer reconnectAuthor()
	fixtures.Eventually(t, "gossip", func() bool { return survivor.Check(tokenOf("last")) == rescind.Revoked })
	admin(t, d, "DELETE FROM rescind_log WHERE seq > "+replicated)

	reconnectSurvivor()
	survivor.Close()
	open(t, d).wantRevoked(t, "last")
}
