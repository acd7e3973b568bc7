package gossip

import (
	"runtime/debug"
	"testing"
)

func TestMain(m *testing.M) {
	debug.SetGCPercent(400) // The simulated clusters allocate heavily and keep little.
	m.Run()
}
