// Package stages marks the way of a revocation from one node to the others, so that bench propagation
// can say where the microseconds go. While nobody listens, a mark costs one atomic load.
package telemetry

import "sync/atomic"

// Stage is a point on the way.
type Stage int

// The stages in their order. The origin passes those up to Sending, and every other node the rest.
const (
	Merged    Stage = iota // it is in force at its origin
	Taken                  // the origin's loop has it
	Encrypted              // it is numbered, encoded and encrypted, and goes to the transports
	Sending                // a transport's sender has a message, perhaps of another kind
	Arrived                // a transport has brought a message, perhaps of another kind
	Opened                 // a batch is decrypted and decoded
	Applied                // it is in force there
)

var listener atomic.Pointer[func(node string, s Stage)]

// MarkStage says that the node of that name has reached a stage.
func MarkStage(node string, s Stage) {
	if f := listener.Load(); f != nil {
		(*f)(node, s)
	}
}

// ListenToStages has every Mark in this process call f, which must be quick and safe for concurrent use,
// until stop is called. It replaces the listener before.
func ListenToStages(f func(node string, s Stage)) (stop func()) {
	listener.Store(&f)
	return func() { listener.Store(nil) }
}
