package proof

import "context"

// The API of the packages follow and follow/follower is public and does not grow. This file gives Rescind's own
// packages access to proofs, without adding an exported name to that API.

// Holder is embedded in follow.Feed and follow.Child. It adds no exported name to those types.
type Holder[T any] struct{ held T }

func (h *Holder[T]) part() *T { return &h.held }

// Of returns the Feed of a *follow.Feed, or the Receiver of a *follow.Child, which may be nil.
func Of[T any](owner interface{ part() *T }) T { return *owner.part() }

// Attach sets what Of returns, before the owner is used. A *follow.Child with a Receiver asks its parents for proofs.
func Attach[T any](owner interface{ part() *T }, value T) { *owner.part() = value }

// Request describes a follower that asks for proofs.
type Request struct {
	Gate       *Gate             // The follower's checks pass through this gate.
	OnSettings func(text string) // This function takes each new text of Feed.SetSettings. It must not block.
}

type requestKey struct{}

// WithRequest returns a context with which follower.Open starts a node that asks for proofs. Open then returns at once,
// as follower.Start does, which takes no context.
func WithRequest(ctx context.Context, r Request) context.Context {
	return context.WithValue(ctx, requestKey{}, r)
}

// RequestFrom returns the argument of WithRequest, if ctx has one.
func RequestFrom(ctx context.Context) (_ Request, isFound bool) {
	r, isFound := ctx.Value(requestKey{}).(Request)
	return r, isFound
}
