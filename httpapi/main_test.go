package httpapi

import (
	"testing"

	"rescind/internal/testing/fixtures"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) {
	fixtures.RunInParallel(4)
	goleak.VerifyTestMain(m,
		// Of nodes that tests run: memberlist's timers end a probe that is under
		// way before they see that they have been stopped, see package cluster.
		goleak.IgnoreAnyFunction("github.com/hashicorp/memberlist.(*Memberlist).pushPullTrigger"),
		goleak.IgnoreAnyFunction("github.com/hashicorp/memberlist.(*Memberlist).triggerFunc"))
}
