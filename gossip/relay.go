package gossip

import (
	"cmp"
	"maps"
	"math/bits"
	"slices"
	"time"
)

const (
	// relayAfter is the minimum time that this node waits before it relays a heartbeat to a peer that has missed it. In
	// practice the delay is about half a second longer, because this node learns of the loss only from the peer's own
	// heartbeats.
	relayAfter = HeartbeatEvery / 2

	// maxRelayed is how many messages are relayed in response to one heartbeat.
	maxRelayed = 8

	// probeEvery is how many heartbeats this node relays from one peer to another before it pauses to test the direct
	// route. The receiver's confirmation (echo) does not show by which route a heartbeat arrived, so only a pause
	// reveals whether relaying is still needed.
	probeEvery = 16
)

// heartbeatRelay forwards signed heartbeats and Leave messages between peers that cannot reach each other.
//
// It guarantees that two such peers can still prove staleness bounds to each other, and that overload alone causes no
// relaying. Each relayed copy costs its receiver a signature check, and every member is a possible relay. If nodes
// mistook a delay for a broken path, their copies would add more delay, and an overloaded cluster would never recover.
//
// This node therefore concludes that a receiver has missed a peer's heartbeat only after the receiver has echoed
// (confirmed) a later heartbeat from this node. The receiver's queues delay both heartbeats equally, so overload does
// not look like loss. For each pair of peers, only one relayed copy is in flight at a time. Relaying stops when the
// receiver gets a newer heartbeat by another route. Compare TCP's self-clocking: Jacobson, "Congestion Avoidance and
// Control", 1988.
//
// The state of the heartbeatRelay is in peerEpoch.relays and peer.leaveRelayedAt.
type heartbeatRelay struct {
	self  Origin
	peers *peerTable
	out   *outbox

	// usesDatabase reports whether a peer reads this node's database. Two such peers need no proofs from each other.
	usesDatabase func(*peer) bool
}

// relayPath tracks whether the heartbeats of one peer, the author, reach another peer, the receiver. In this type, a
// Position identifies a heartbeat by its epoch and its heartbeat number.
type relayPath struct {
	// awaited is the author's heartbeat that the receiver should get without this node's help. If the receiver has not
	// confirmed it, or a later one, by the time in the field due, this node starts relaying. Confirming an older
	// heartbeat is not enough, because a slow route could then fall ever further behind without triggering a relay.
	awaited Position

	relayed Position // the latest heartbeat that this node has relayed; zero if there is none

	// due is when this node stops waiting for the receiver to get the awaited heartbeat. Relaying does not start at
	// that time, but once the receiver has echoed a heartbeat that this node sent after that time.
	due time.Duration

	copies int // the number of heartbeats relayed since relaying last paused
	lost   int // the number of heartbeats relayed since the receiver last echoed one of them

	// next is the author's heartbeat that this node will relay next, or nil if no suitable one has arrived yet. It is
	// not always the newest heartbeat. In a large cluster, each heartbeat carries only a portion of the author's
	// version vector, and the receiver needs the portion with the entry about itself. So next is the latest heartbeat
	// that carries that portion.
	next *Message
}

// step processes b, a heartbeat from peer q. The version vector in b shows which heartbeats and Leave messages of other
// peers q has missed, and step relays those messages to q.
func (r *heartbeatRelay) step(now time.Duration, q *peer, b *Heartbeat) {
	r.offer(q, b)
	if !q.hasEchoed() {
		return
	}

	budget := maxRelayed - r.relayLeaves(now, q, b)
	authors := r.advance(now, q, b)
	for _, author := range authors[:min(len(authors), budget)] {
		path := q.current.relays[author.origin]
		r.out.forward(q.origin, *path.next)
		path.sent(now)
	}
}

// relayLeaves sends q the signed Leave messages of the departed members that q's heartbeat b still shows as active. It
// returns the number of messages sent, which is at most maxRelayed.
func (r *heartbeatRelay) relayLeaves(now time.Duration, q *peer, b *Heartbeat) (sent int) {
	for _, v := range b.Vector {
		if sent == maxRelayed {
			break
		}
		if v.Left {
			continue
		}
		if kept, _ := r.peers.tombstoneOf(v.Origin); kept.left && kept.leave != nil {
			r.out.forward(q.origin, *kept.leave)
			sent++
		} else if p := r.peers.get(v.Origin); p != q && isLeaveDue(now, p, v) {
			r.out.forward(q.origin, *p.current.departure.signedLeave())
			p.leaveRelayedAt = now
			sent++
		}
	}
	return sent
}

// isLeaveDue reports whether this node should now relay p's Leave message to another peer, which still considers p
// active. v is the entry for p in that other peer's version vector. p may be nil.
func isLeaveDue(now time.Duration, p *peer, v VectorEntry) bool {
	hasLeft := p != nil && p.hasLeft() && p.current.departure.signedLeave() != nil
	return hasLeft && v.At.Epoch <= p.epoch() && now-p.leaveRelayedAt >= HeartbeatEvery
}

// offer is called with b, the latest heartbeat of the peer author. It selects b as the next heartbeat to relay to each
// peer that is missing the author's heartbeats. It skips a peer if b's portion of the version vector does not cover
// that peer.
func (r *heartbeatRelay) offer(author *peer, b *Heartbeat) {
	for _, q := range r.peers.all() {
		if path := q.current.relays[author.origin]; path != nil && covers(b, q.origin) {
			path.next = author.current.claims.signedHeartbeat()
		}
	}
}

// advance updates the relay paths to peer q from the echoes in q's heartbeat b. It returns the peers whose heartbeats
// should now be relayed to q, the most overdue first.
func (r *heartbeatRelay) advance(now time.Duration, q *peer, b *Heartbeat) (due []*peer) {
	maps.DeleteFunc(q.current.relays, func(o Origin, _ *relayPath) bool { return r.peers.get(o) == nil })
	for _, p := range r.peers.all() {
		if p == q || !covers(b, p.origin) || !hasRelayableHeartbeat(now, p) {
			continue
		}
		if r.usesDatabase(p) && r.usesDatabase(q) {
			continue
		}
		if isDue := r.updatePath(now, p, q); isDue {
			due = append(due, p)
		}
	}
	slices.SortStableFunc(due, func(a, b *peer) int {
		return cmp.Compare(q.current.relays[a.origin].due, q.current.relays[b.origin].due)
	})
	return due
}

// updatePath creates, updates or deletes the relayPath from author to receiver, according to the author's latest
// heartbeat that the receiver has echoed. It reports whether the path's next heartbeat should be relayed now.
func (r *heartbeatRelay) updatePath(now time.Duration, author, receiver *peer) (isDue bool) {
	path := receiver.current.relays[author.origin]
	echo := echoedIn(receiver.current.vector.entry(author.origin))
	latest := numberOf(author.current.claims.signedHeartbeat())

	hasLatestByOtherRoute := !echo.Before(latest) && !path.delivered(echo)
	if hasLatestByOtherRoute {
		delete(receiver.current.relays, author.origin)
		return false
	}

	if path == nil {
		if receiver.current.relays == nil {
			receiver.current.relays = map[Origin]*relayPath{}
		}
		path = new(relayPath)
		receiver.current.relays[author.origin] = path
	}
	path.observe(now, r.patience(author, receiver), echo, latest)

	isEpochUnknown := max(echo.Epoch, path.relayed.Epoch) < author.epoch()
	if isEpochUnknown && !author.lacksList() && !receiver.lacksList() {
		// The author has started a new epoch, and the receiver has confirmed none of its heartbeats yet. Relay one at
		// once, because until then the receiver may leave the author out of its staleness bound.
		path.next, path.due = author.current.claims.signedHeartbeat(), -1
	}

	isMissing := path.next != nil && echo.Before(numberOf(path.next))
	isOverdue := receiver.current.echo.hasEchoedAfter(path.due)
	return isMissing && (path.delivered(echo) || isOverdue)
}

// lacksList reports whether p is a replica in memory that holds no list yet. Such a replica writes nothing and states
// no staleness bound, so it can wait for a direct route. Without this exception, every member would relay every other
// member's heartbeat to each new replica.
func (p *peer) lacksList() bool { return p.isInMemory() && !p.isSynced() }

// hasRelayableHeartbeat reports whether p's latest heartbeat is current. The receiver takes a relayed heartbeat as a
// sign of life, so an old one would revive a dead peer.
func hasRelayableHeartbeat(now time.Duration, p *peer) bool {
	m := p.current.claims.signedHeartbeat()
	isCurrent := p.liveness.silence(now) < max(aliveWithin, p.liveness.interval())
	return m != nil && m.Epoch == p.epoch() && !p.hasLeft() && isCurrent
}

// patience returns how long q may lack a heartbeat of p before this node relays it. The wait is staggered, so that a
// few lost heartbeats do not make every node relay. The nodes are ordered by origin, starting after p. One node relays
// first, two more join a heartbeat interval later, then four more, and so on.
//
// The wait includes p's slowdown. p may have sent its latest heartbeat to this node alone, and q then catches up only
// with p's next periodic one.
func (r *heartbeatRelay) patience(p, q *peer) time.Duration {
	// Count the possible relays that lie between p and this node on the ring of origins. q is not one of them.
	n := len(r.peers.all())
	earlierRelays := (r.peers.rank(r.self) - r.peers.rank(p.origin) - 1 + n) % n
	if isReceiverBetween := q.origin-p.origin < r.self-p.origin; isReceiverBetween {
		earlierRelays--
	}

	wave := bits.Len(uint(earlierRelays+1)) - 1 // 0 for the first relay, 1 for the next two, 2 for the next four
	return relayAfter + p.liveness.slowdown + time.Duration(wave)*HeartbeatEvery
}

// delivered reports whether the receiver's echo confirms the heartbeat that this node relayed last. It returns false
// for a nil path.
func (r *relayPath) delivered(echo Position) bool {
	return r != nil && r.copies > 0 && echo == r.relayed
}

// observe updates the path from echo, the author's latest heartbeat that the receiver has confirmed. latest is the
// author's newest heartbeat that this node has received. patience is how long the receiver may take to get that
// heartbeat before this node relays it.
func (r *relayPath) observe(now, patience time.Duration, echo, latest Position) {
	switch {
	case r.delivered(echo):
		r.lost = 0
		if r.copies >= probeEvery { // Pause, to test the direct route.
			r.copies, r.due = 0, now
		}
	case !echo.Before(r.awaited):
		r.awaited, r.due = latest, now+patience
		r.copies, r.lost = 0, 0
	}
}

// sent records that the heartbeat r.next was relayed. The wait before the next relay grows for as long as the receiver
// echoes none of the relayed heartbeats.
func (r *relayPath) sent(now time.Duration) {
	r.relayed = numberOf(r.next)
	r.awaited = Position{Epoch: r.relayed.Epoch, Seq: r.relayed.Seq + 1}
	r.due = now + min(time.Duration(r.lost/2)*HeartbeatEvery, retryMost)
	r.copies++
	r.lost++
}

// numberOf returns the epoch and the number of a heartbeat.
func numberOf(heartbeat *Message) Position {
	return Position{Epoch: heartbeat.Epoch, Seq: heartbeat.Body.(*Heartbeat).N}
}

// echoedIn returns the epoch and the number of the heartbeat that v echoes, or zero.
func echoedIn(v VectorEntry) Position {
	if v.Echo == 0 {
		return Position{}
	}
	return Position{Epoch: v.At.Epoch, Seq: v.Echo}
}
