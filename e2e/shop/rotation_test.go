package shop

import (
	"path/filepath"
	"slices"
	"testing"

	"rescind/cmd/node/e2e/internal/judge"
	"rescind/cmd/node/e2e/internal/site"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/sqltest"
)

// TestKeyRotation replaces the key that the database has stored. On a busy machine, a lease can expire at any time.
// Each subtest therefore demands only what its setting guarantees without a lease. In both subtests, all services must
// get a lease after each restart, and no logout may be lost.
func TestKeyRotation(t *testing.T) {
	site.OnlyLong(t)
	eachDatabase(t, func(t *testing.T, kind sqltest.Kind) {
		t.Run("no logged-out token passes under strict", func(t *testing.T) {
			s := open(t, setUp{database: kind, env: []string{strict}})
			rotateKey(s, s.send(&traffic{nodes: s.services(), perSecond: 50, bans: true}))
		})
		t.Run("no check fails under serve", func(t *testing.T) {
			s := open(t, setUp{database: kind})
			s.Steady = true
			rotateKey(s, s.send(&traffic{nodes: s.services(), perSecond: 50, bans: true, excusedLag: judge.AnyLag}))
		})
	})
}

// rotateKey follows docs/library/changes.md. It then demands that a follower with the old key cannot start.
func rotateKey(s *shop, users *traffic) {
	dir := filepath.Join(s.T.TempDir(), "keys")
	read := func(file string) string { return fixtures.ReadText(s.T, filepath.Join(dir, file)) }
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
	oldKey := fixtures.ReadText(s.T, s.followerKey)
	s.write(s.followerKey, read("follower.key"))
	s.restart(s.followers...)
	step("retire")

	s.Database.SQL("DELETE FROM rescind_keys WHERE cluster = 'rescind'")
	s.restart(s.logins[0], s.followers[0])
	users.awaitLogouts(50)
	users.report("the rotation")

	ended := users.latestEnded()
	s.awaitCalm() // A service that holds a lease has those logouts.
	s.audit(ended, s.services()...)

	s.write(s.followerKey, oldKey)
	outdated := s.add("outdated", &site.OrdersService, s.followers[0].Env...)
	outdated.Start()
	if outdated.Process().Wait().Success() || len(outdated.Logged("RESCIND_FOLLOW_KEY")) == 0 {
		s.T.Errorf("a follower with the old key has logged:\n%s", outdated.Process().Log())
	}
}
