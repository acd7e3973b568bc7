package telemetry

import "sync/atomic"

// Stage is a point on a revocation's path from one node to the others. bench propagation uses the stages to show
// where the time goes. Without a listener, marking a stage costs one atomic load.
type Stage int

// The stages in their order. The origin passes those up to Sending, and every other node the rest.
const (
	Merged    Stage = iota // the revocation is in effect at its origin
	Taken                  // the origin's loop has the record
	Encrypted              // the record is numbered, encoded and encrypted
	Sending                // a transport's sender has a message, perhaps of another kind
	Arrived                // a transport has brought a message, perhaps of another kind
	Opened                 // a batch is decrypted and decoded
	Applied                // the revocation is in effect at the receiver
)

var listener atomic.Pointer[func(node string, s Stage)]

// MarkStage says that the node of that name has reached a stage.
func MarkStage(node string, s Stage) {
	if f := listener.Load(); f != nil {
		(*f)(node, s)
	}
}

// ListenToStages makes every MarkStage in this process call f until stop is called. f must be quick and safe for
// concurrent use. It replaces any earlier listener.
func ListenToStages(f func(node string, s Stage)) (stop func()) {
	listener.Store(&f)
	return func() { listener.Store(nil) }
}
