// Package tuning sets Go's runtime as a process needs it that only runs a node. The library never does:
// an embedder's runtime is the embedder's. What the environment sets stays as it is.
package replica

import (
	"os"
	"runtime"
	"runtime/debug"
	"sync"
)

// TuneForStart is called once, before the node is opened. Loading makes much garbage, so the heap is
// collected whenever it has grown by a fifth. That is cheap: nearly all of a node's memory is
// tables without pointers, and a collection takes 2 ms with 100 M revocations.
func TuneForStart() { collectAt(20) }

// TuneForServing lets the heap grow by half between collections, where Go would let it double, and adds a
// processor to Go's. It may be called again.
func TuneForServing() {
	collectAt(50)
	addProcessor()
}

// addProcessor keeps checks from waiting for an fsync, which holds one of Go's processors for up to 10 ms
// where the process is idle otherwise. A node that loads is not idle, and one more than there are cores
// would slow it down: each collection waits for a thread that the kernel has put aside.
var addProcessor = sync.OnceFunc(func() {
	if os.Getenv("GOMAXPROCS") == "" {
		runtime.GOMAXPROCS(runtime.GOMAXPROCS(0) + 1)
	}
})

func collectAt(percent int) {
	if os.Getenv("GOGC") == "" && os.Getenv("GOMEMLIMIT") == "" {
		debug.SetGCPercent(percent)
	}
}
