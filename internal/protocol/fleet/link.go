package fleet

import "sync/atomic"

// Link gives a public type a Replica, without adding to that type's API. The type embeds a Link under an unexported
// name. The zero value has no Replica.
type Link struct{ replica atomic.Pointer[Replica] }

// Linked is a type that embeds a Link.
type Linked interface{ link() *Link }

func (l *Link) link() *Link { return l }

// Attach sets the Replica of a protocol core or a transport.
func Attach(to Linked, r Replica) { to.link().replica.Store(&r) }

// Of returns what Attach has set, or nil.
func Of(l Linked) Replica {
	if r := l.link().replica.Load(); r != nil {
		return *r
	}
	return nil
}

// InLarge reports whether l belongs to a replica of a large fleet.
func InLarge(l Linked) bool {
	r := Of(l)
	return r != nil && r.IsLarge()
}
