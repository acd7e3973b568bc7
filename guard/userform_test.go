package guard_test

import (
	"bytes"
	"strings"
	"testing"

	"rescind/guard"
)

func TestSuspendingAnotherKindOfNameIsLogged(t *testing.T) {
	withGuard(t, guard.Config{}, func(t *testing.T, g *guard.Guard, log *bytes.Buffer) {
		want(t, call(me(g), "/", mint(claims{"sub": 7})), 200, "7")
		for _, step := range []struct {
			user  string
			warns bool
		}{{"8", false}, {"alice", true}} {
			wantErr(t, g.Suspend(t.Context(), step.user), nil)
			if strings.Contains(log.String(), "names its user by a number") != step.warns {
				t.Errorf("after the suspension of %s, the log has: %s", step.user, log)
			}
		}
	})
}
