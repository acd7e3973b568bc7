package cluster

import (
	"context"
	"iter"
	"slices"
	"sync/atomic"
	"time"

	"rescind"
	"rescind/gossip"
	"rescind/internal/recordfmt"
	"rescind/internal/replica"
)

// EventKind says what an Event is about.
type EventKind string

const (
	EventRevoked EventKind = "revoked" // a revocation came into force here, or now covers more
	EventMember  EventKind = "member"  // another node is in another state
	EventEnded   EventKind = "ended"   // the node was closed or has failed; the last event

	// EventDecided means that a suspension or a reinstatement has arrived.
	EventDecided EventKind = "decided"
)

// Event is something that happened, as this node saw it.
type Event struct {
	Kind EventKind
	At   time.Time

	// Record is what is revoked, of EventRevoked. Identifiers are not known
	// where they were not accepted, only their digests. Here says that it was
	// accepted by this node.
	Record rescind.Record
	Here   bool

	// Decision is set for EventDecided. Record is then opaque.
	Decision rescind.Decision

	// Member and State are of EventMember. A member that is no longer listed is
	// MemberRemoved.
	Member string
	State  MemberState

	// Cause is of EventEnded: rescind.ErrClosed, or why the node failed.
	Cause error

	// Lost is how many events before this one the reader was too slow for.
	Lost int
}

// MemberRemoved is a member that is no longer listed: see Config.ForgetAfter.
const MemberRemoved MemberState = "forgotten"

// Watch returns the events from the moment of the call, until ctx ends or the loop
// over them is left, or the node is closed or fails, which the last event says. It
// must be given a context that ends. A reader that is slow loses events, and is told how many; nobody
// waits for it.
func (n *Node) Watch(ctx context.Context) iter.Seq[Event] {
	return n.events.Watch(ctx, n.alive, func(e Event, lost int) Event {
		e.Lost = lost
		return e
	}, func() Event { return Event{Kind: EventEnded, At: time.Now(), Cause: context.Cause(n.alive)} })
}

// hub gives events to whoever watches. Its zero value is ready for use.
type hub struct {
	inForce [recordfmt.NumScopes]atomic.Uint64 // revocations that came into force here, by scope
	replica.Hub[Event]
}

// publish gives e to all and says when.
func (h *hub) publish(e Event) {
	if h.Watched() {
		e.At = time.Now()
		h.Publish(e)
	}
}

// recordChanged counts and publishes a record that has changed the set. It never blocks.
func (h *hub) recordChanged(r rescind.Record, here bool) {
	if recordfmt.IsDecision(r) {
		h.publish(Event{Kind: EventDecided, Record: r, Here: here, Decision: recordfmt.DecisionOf(r).Public()})
		return
	}
	if scope := r.Digest.Scope(); scope.Valid() {
		h.inForce[scope].Add(1)
	}
	h.publish(Event{Kind: EventRevoked, Record: r, Here: here})
}

// states are the members as they were last told to whoever watches.
type states map[gossip.Origin]Member

// tell publishes what differs from before.
func (s states) tell(h *hub, members []gossip.Member) {
	for _, m := range members {
		if state := stateOf(m); s[m.Origin].State != state {
			s[m.Origin] = Member{Name: m.Name, State: state}
			h.publish(Event{Kind: EventMember, Member: m.Name, State: state})
		}
	}
	// Named members that have not been met share the origin 0, so then the lengths say nothing.
	if _, unmet := s[0]; !unmet && len(s) == len(members) {
		return
	}
	for origin, m := range s {
		if !slices.ContainsFunc(members, func(listed gossip.Member) bool { return listed.Origin == origin }) {
			delete(s, origin)
			h.publish(Event{Kind: EventMember, Member: m.Name, State: MemberRemoved})
		}
	}
}

// WatchToken calls revoked, once, as soon as this node knows a revocation that
// covers t, by whatever scope, and at once if it knows one already. It is for
// connections that outlive a check: a WebSocket, an event stream. revoked is
// called by a goroutine of the node that all watches share, so it must be quick;
// cancelling a context is. stop ends the watch and must be called when the
// connection ends; revoked may be running then, or be about to.
//
// Of a node that is closed or has failed nothing more is learned: whoever watches
// must watch Alive as well, as token.UntilRevoked does.
//
// A watch costs a check nothing and takes some 600 bytes.
func (n *Node) WatchToken(t rescind.Token, revoked func()) (stop func()) {
	return n.replica.WatchToken(t, revoked)
}

// WaitFor returns nil once this node holds every revocation up to version, the
// Receipt.Version of any node, so that a Check afterwards answers with what its
// caller knows already. Up to 8 versions may be given, separated by commas. It
// does not wait for what is held; otherwise until ctx ends, at most
// Config.VersionWait, and a few milliseconds longer than the revocation takes
// to arrive. An invented version costs that wait and nothing else.
//
// Errors: *rescind.InvalidError, rescind.ErrBehind, rescind.ErrBusy beyond 1,000
// waiting calls, or 32 of one caller (rescind.ForCaller), rescind.ErrNotReady while
// the disk is being loaded.
func (n *Node) WaitFor(ctx context.Context, version string) error {
	return n.replica.WaitFor(ctx, version)
}
