package shop

import (
	"path/filepath"
	"slices"
	"testing"

	"rescind/cmd/node/e2e/internal/site"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/sqltest"
)

// TestKeyRotation replaces the key that the database has stored. No check may fail, and no logged-out token may pass.
func TestKeyRotation(t *testing.T) {
	site.OnlyLong(t)
	eachDatabase(t, func(t *testing.T, kind sqltest.Kind) {
		s := open(t, setUp{database: kind})
		s.Steady = true
		users := s.send(&traffic{nodes: s.services(), perSecond: 50, bans: true})

		dir := filepath.Join(t.TempDir(), "keys")
		read := func(file string) string { return fixtures.ReadText(t, filepath.Join(dir, file)) }
		step := func(name string, flags ...string) {
			users.awaitLogouts(50)
			s.rescind(slices.Concat([]string{"keys", "cluster", name, "--dir", dir}, flags)...)
			for _, login := range s.logins {
				login.Env = append(login.Env, "RESCIND_CLUSTER_KEY="+read("cluster.key"), "RESCIND_FOLLOW_WRITES=refuse")
			}
			s.restart(s.logins...)
		}

		step("add", "--database", s.Database.NodeURL)
		step("use")
		oldKey := fixtures.ReadText(t, s.followerKey)
		s.write(s.followerKey, read("follower.key"))
		s.restart(s.followers...)
		step("retire")

		s.Database.SQL("DELETE FROM rescind_keys WHERE cluster = 'rescind'")
		s.restart(s.logins[0], s.followers[0])
		users.awaitLogouts(50)
		users.report("the rotation")

		s.write(s.followerKey, oldKey)
		outdated := s.add("outdated", &site.OrdersService, s.followers[0].Env...)
		outdated.Start()
		if outdated.Process().Wait().Success() || len(outdated.Logged("RESCIND_FOLLOW_KEY")) == 0 {
			t.Errorf("a follower with the old key has logged:\n%s", outdated.Process().Log())
		}
	})
}
