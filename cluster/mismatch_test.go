package cluster

import (
	"testing"
	"time"

	"rescind/gossip"
)

func TestALastingMismatchIsLoggedEveryHour(t *testing.T) {
	t.Parallel()
	own := Config{Key: make([]byte, 32), MaxLifetime: time.Hour}
	longer := own
	longer.MaxLifetime = 2 * time.Hour
	peers := []gossip.Member{{Name: "longer", Alive: true, Tokens: longer.tokenSettings()}}

	log := new(operatorLog)
	log.attach(&own)
	watch := mismatchWatch{own: own.tokenSettings(), log: own.Logger}

	const began = time.Minute
	for _, step := range []struct {
		after        time.Duration
		wantWarnings int
	}{
		{after: 0, wantWarnings: 0},
		{after: usualRollout, wantWarnings: 0},
		{after: usualRollout + time.Second, wantWarnings: 1},
		{after: usualRollout + time.Hour, wantWarnings: 1},
		{after: usualRollout + time.Hour + time.Second, wantWarnings: 2},
	} {
		if reasons := watch.observe(peers, began+step.after); !Has(reasons, ReasonLifetimesDiffer) {
			t.Errorf("after %v, the reasons are %v, want the different lifetimes", step.after, reasons)
		}
		log.wantLines(t, step.wantWarnings, "level=WARN", "1h0m0s here and 2h0m0s at")
	}
}
