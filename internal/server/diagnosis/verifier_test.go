package diagnosis

import (
	"errors"
	"strings"
	"testing"

	"rescind/cluster"
	"rescind/internal/tokens/readiness"
)

func TestTheVerifiersStateDecidesWithTheNodes(t *testing.T) {
	stale := readiness.State{Refusal: "it is stale", WasStale: true}
	for name, c := range map[string]struct {
		state  readiness.State
		change func(*View)

		isReady       bool
		finding, says string
	}{
		"nothing": {isReady: true},
		"no keys": {state: readiness.State{LacksKeys: true}, finding: "not-ready", says: "JWKS URL"},
		"a mismatch": {
			state:   readiness.State{Mismatch: errors.New("set UserClaim"), Refusal: "hidden"},
			finding: "not-ready", says: "set UserClaim. Give this node the name or claim",
		},
		"a missing claim": {
			state:   readiness.State{Refusal: "the token lacks sub"},
			isReady: true, finding: "checks-refused", says: "the token lacks sub",
		},
		"staleness that is over": {state: stale, isReady: true},
		"a strict node without a lease": {
			state: stale, change: func(v *View) { v.UsesLeases = true },
			isReady: true, finding: "checks-refused", says: "it is stale",
		},
		"out of touch": {
			state: stale, change: func(v *View) { v.UsesLeases, v.Reasons = true, says(cluster.ReasonOutOfTouch, "cut off") },
			isReady: true, finding: "out-of-touch", says: "cut off",
		},
	} {
		v := healthy()
		if c.change != nil {
			c.change(&v)
		}
		v.Status = WithVerifier(v.Status, c.state)

		var names, text string
		for _, p := range Problems(v) {
			names += p.Name
			text += p.What + " " + p.Do
		}
		if v.Ready != c.isReady || names != c.finding || !strings.Contains(text, c.says) {
			t.Errorf("%s: ready is %v, and the findings are %q: %s", name, v.Ready, names, text)
		}
	}
}
