package token

import (
	"slices"
	"testing"
	"time"

	"rescind/internal/protocol/nodeapi"
)

type expectingChecker struct {
	nodeapi.StandIn
	limits []time.Duration
}

func (c *expectingChecker) ExpectMaxStaleness(max time.Duration) { c.limits = append(c.limits, max) }

func TestARouteAnnouncesItsStalenessLimit(t *testing.T) {
	checker, v := new(expectingChecker), new(Verifier)
	v.node = *nodeapi.Adapt(checker)
	Middleware(v)
	Middleware(v, MaxStaleness(time.Second))
	if !slices.Equal(checker.limits, []time.Duration{time.Second}) {
		t.Errorf("the checker expects the limits %v", checker.limits)
	}
}
