// Package apitest is the shared rig for the tests of the packages in internal/server.
//
// [New] returns the complete API on a [FakeNode], so a test reaches its package through the real routes and access
// rules. Each response that passes through [Rig.Send] is checked against the API's general guarantees and against
// openapi.json. The package imports httpapi, so only external test packages can use it.
package apitest

import (
	"testing"

	"go.uber.org/goleak"

	"rescind/internal/testing/fixtures"
)

// Main runs a package's tests, and fails if they leak a goroutine. Call it from TestMain.
func Main(m *testing.M) {
	fixtures.RunInParallel(4)
	goleak.VerifyTestMain(m,
		// These goroutines of memberlist finish a running probe before they notice that the node has stopped.
		goleak.IgnoreAnyFunction("github.com/hashicorp/memberlist.(*Memberlist).pushPullTrigger"),
		goleak.IgnoreAnyFunction("github.com/hashicorp/memberlist.(*Memberlist).triggerFunc"))
}
