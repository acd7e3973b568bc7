// Package tuning sets Go's runtime as a process needs it that only runs a node. The library never does:
// an embedder's runtime is the embedder's. What the environment sets stays as it is.
package tuning

import (
	"os"
	"runtime"
	"runtime/debug"
)

// Starting is called once, before the node is opened. Loading makes much garbage, so the heap is
// collected whenever it has grown by a fifth. That is cheap: nearly all of a node's memory is
// tables without pointers, and a collection takes 2 ms with 100 M revocations.
func Starting() {
	collectAt(20)
	if os.Getenv("GOMAXPROCS") == "" {
		// An fsync keeps one of Go's processors, for up to 10 ms where the process is
		// idle otherwise. Checks shall not wait for it, least of all where there is
		// only one.
		runtime.GOMAXPROCS(runtime.GOMAXPROCS(0) + 1)
	}
}

// Ready lets the heap grow by half between collections, where Go would let it double.
func Ready() { collectAt(50) }

func collectAt(percent int) {
	if os.Getenv("GOGC") == "" && os.Getenv("GOMEMLIMIT") == "" {
		debug.SetGCPercent(percent)
	}
}
