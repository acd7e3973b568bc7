package manual_test

import (
	"regexp"
	"testing"

	"rescind/guard"
)

// leaver is one release of an application that removes Rescind gradually.
type leaver struct{ checksReplacement, writesReplacement bool }

// While a rollout runs, replicas of two releases serve. A logout at either of them must hold at both.
func TestRemovalInThePagesOrderLosesNoLogout(t *testing.T) {
	order := regexp.MustCompile(`\n1\. Check each token against both.*\n2\. Send all logouts.*\n3\. Remove the guard`)
	if !order.MatchString(read(t, "docs/library/changes.md")) {
		t.Fatal("docs/library/changes.md does not order the rollouts as this test does")
	}

	before, first := leaver{}, leaver{checksReplacement: true}
	second := leaver{checksReplacement: true, writesReplacement: true}
	for _, c := range []struct {
		fleet  []leaver
		isSafe bool
	}{
		{fleet: []leaver{before, first}, isSafe: true},
		{fleet: []leaver{first, second}, isSafe: true},
		{fleet: []leaver{before, second}, isSafe: false},
	} {
		withApplication(t, guard.Config{}, func(a application) {
			if holds := everyLogoutHolds(a, c.fleet); holds != c.isSafe {
				t.Errorf("every logout holds in the fleet %+v: %t, want %t", c.fleet, holds, c.isSafe)
			}
		})
	}
}

func everyLogoutHolds(a application, fleet []leaver) bool {
	replacement := map[string]bool{}
	for _, writer := range fleet {
		raw := a.mint("ada", "access")
		if writer.writesReplacement {
			replacement[raw] = true
		} else {
			a.succeed(a.guard.LogoutToken(a.t.Context(), raw))
		}

		_, err := a.guard.Check(a.t.Context(), raw)
		for _, reader := range fleet {
			isRefused := err != nil || reader.checksReplacement && replacement[raw]
			if !isRefused {
				return false
			}
		}
	}
	return true
}
