package nodeapi

import "context"

// RevocationObserverKey is the key under which a context may hold a [RevocationObserver].
type RevocationObserverKey struct{}

// RevocationObserver is a request's context that a logout can end. It must know whether the request's own handler may
// have caused that logout, because such a handler still has to answer.
type RevocationObserver interface{ ObserveRevocation() }

// NoteRevocation notifies the RevocationObserver of ctx, if there is one. Every node's Revoke and Suspend call it
// before they take effect.
func NoteRevocation(ctx context.Context) {
	if observer, ok := ctx.Value(RevocationObserverKey{}).(RevocationObserver); ok {
		observer.ObserveRevocation()
	}
}
