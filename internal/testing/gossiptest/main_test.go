package gossiptest

import (
	"runtime/debug"
	"testing"
)

func TestMain(m *testing.M) {
	debug.SetGCPercent(400) // The simulations allocate heavily and keep little.
	m.Run()
}
