package guard_test

import (
	"bytes"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rescind"
	"rescind/cluster"
	"rescind/guard"
	"rescind/token"
)

const predated = "urn:rescind:problem:predated"

// withReplica runs test on a virtual clock. Each call of restart replaces the only replica by a new one.
func withReplica(t *testing.T, test func(t *testing.T, restart func() *guard.Guard, log *bytes.Buffer)) {
	log := captureLog(t)
	synctest.Test(t, func(t *testing.T) {
		var node *cluster.Node
		test(t, func() *guard.Guard {
			if node != nil {
				node.Close()
			}
			time.Sleep(300 * time.Millisecond)
			node = openMember(t, cluster.Config{Memory: &cluster.Memory{}, MaxLifetime: lifetime})
			return newGuard(t, node, guard.Config{})
		}, log)
	})
}

func TestRestartRevivesNoToken(t *testing.T) {
	withReplica(t, func(t *testing.T, restart func() *guard.Guard, _ *bytes.Buffer) {
		g := restart()
		ada, refresh := mint(claims{"sub": "ada"}), mint(claims{"sub": "ada", "token_type": "refresh"})
		want(t, call(me(g), "/", ada), 200, "ada")
		want(t, call(g.Logout, "/", ada), 200, "")

		g = restart()
		want(t, call(g.Ready, "/", ""), 200, "")
		want(t, call(me(g), "/", ada), 401, predated)
		want(t, call(me(g), "/", ada), 401, "log in again")
		wantErr(t, errOf(g.CheckRefresh(t.Context(), refresh)), token.ErrPredated)
		want(t, call(me(g), "/", mint(claims{"sub": "ada"})), 200, "ada")
	})
}

func TestPredatedTokenEndsOnlyItsSession(t *testing.T) {
	withReplica(t, func(t *testing.T, restart func() *guard.Guard, _ *bytes.Buffer) {
		restart()
		var old []string
		for _, sid := range []string{"phone", "tablet", "stolen"} {
			old = append(old, mint(claims{"sub": "ada", "sid": sid}))
		}
		g := restart()
		later := mint(claims{"sub": "ada", "sid": "laptop"})
		want(t, call(g.Logout, "/", old[0]), 200, "digest")
		wantErr(t, g.LogoutToken(t.Context(), old[1]), nil)
		want(t, call(g.LogoutEverywhere, "/", old[2]), 401, predated)
		for _, raw := range old {
			wantErr(t, errOf(g.Check(t.Context(), raw)), token.ErrRevoked)
		}
		want(t, call(me(g), "/", later), 200, "ada")
	})
}

func TestReplicaKeepsTheTokenOfANewPassword(t *testing.T) {
	withReplica(t, func(t *testing.T, restart func() *guard.Guard, _ *bytes.Buffer) {
		g := restart()
		old := mint(claims{"sub": "ada"})
		want(t, call(me(g), "/", old), 200, "ada")
		wantErr(t, g.LogoutUser(t.Context(), "ada"), nil)
		want(t, call(me(g), "/", mint(claims{"sub": "ada"})), 200, "ada")
		want(t, call(me(g), "/", old), 401, "revoked")
	})
}

func TestReplicaAndTokensWithoutIssueTime(t *testing.T) {
	withReplica(t, func(t *testing.T, restart func() *guard.Guard, log *bytes.Buffer) {
		undated := func(typ string, life time.Duration) string {
			return mint(claims{"sub": "ada", "token_type": typ, "iat": nil, "exp": time.Now().Add(life).Unix()})
		}
		g := restart()
		old, oldRefresh := undated("access", lifetime), undated("refresh", lifetime)
		want(t, call(me(g), "/", old), 200, "ada")
		wantErr(t, errOf(g.CheckRefresh(t.Context(), oldRefresh)), nil)

		g = restart()
		want(t, call(me(g), "/", undated("access", lifetime)), 200, "ada")
		for _, raw := range []string{old, undated("access", time.Hour)} {
			want(t, call(me(g), "/", raw), 401, predated)
			want(t, call(me(g), "/", raw), 401, "no iat")
		}
		wantText(t, errOf(g.CheckRefresh(t.Context(), oldRefresh)), "no iat")
		for lines := 1; lines <= 2; lines++ {
			if n := strings.Count(log.String(), "without iat"); n != lines {
				t.Errorf("the log names iat %d times, want once a minute: %s", n, log)
			}
			time.Sleep(time.Minute)
			want(t, call(me(g), "/", old), 401, "no iat")
		}
	})
}

func TestReplicaWarnsThatItForgetsSuspensions(t *testing.T) {
	withReplica(t, func(t *testing.T, restart func() *guard.Guard, log *bytes.Buffer) {
		g := restart()
		wantErr(t, g.Suspend(t.Context(), "ada"), nil)
		wantErr(t, errOf(g.Check(t.Context(), mint(claims{"sub": "ada"}))), rescind.ErrSuspended)
		for line := range strings.Lines(log.String()) {
			if strings.Contains(line, "level=WARN") && strings.Contains(line, "total restart") {
				return
			}
		}
		t.Errorf("the log has no warning of a total restart: %s", log)
	})
}
