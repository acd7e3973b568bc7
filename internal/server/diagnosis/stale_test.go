package diagnosis

import (
	"slices"
	"testing"
	"time"

	"rescind/internal/engine"
)

func TestSlowHeartbeatsAreNoProblem(t *testing.T) {
	for _, inMemory := range []bool{false, true} {
		const lag = 8 * time.Second
		found := Problems(View{Status: engine.Status{
			Ready: true, InMemory: inMemory, Uptime: time.Hour, Staleness: engine.Staleness{Known: true, Bound: lag},
			Members: []engine.Member{{Name: "b", State: engine.MemberAlive, Known: true, Staleness: lag}},
		}})
		if isWrong := slices.ContainsFunc(found, func(p Problem) bool { return p.Severity > Notice }); isWrong == inMemory {
			t.Errorf("in memory: %v; the problems are %v", inMemory, found)
		}
	}
}
