package replica

import (
	"os"
	"runtime"
	"runtime/debug"
	"sync"
)

// TuneForStart prepares the Go runtime of a process that only runs a node. The library never calls it, because an
// embedder's runtime belongs to the embedder. GOGC, GOMEMLIMIT and GOMAXPROCS take precedence.
//
// Loading makes much garbage, so the heap is collected whenever it has grown by a fifth. That is cheap: nearly all of
// a node's memory is tables without pointers, and a collection takes 2 ms with 100 M revocations.
func TuneForStart() { collectAt(20) }

// TuneForServing lets the heap grow by half between collections, where Go would let it double, and adds a
// processor to Go's. It may be called again.
func TuneForServing() {
	collectAt(50)
	addProcessor()
}

// addProcessor keeps checks from waiting for an fsync, which can hold one of Go's processors for 10 ms in an otherwise
// idle process. It is not used during loading, where every collection would wait for a descheduled thread.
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
