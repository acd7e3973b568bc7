package gossip

import (
	"slices"
	"time"

	"rescind"
	"rescind/gossip/internal/wire"
	"rescind/internal/protocol/fleet"
)

// wallClock tracks this node's wall clock and compares it with the wall clocks of the peers. It reports the clock as
// wrong only if that is proven, so network delay never causes a false alarm.
//
// This node sends a heartbeat, and a peer echoes (confirms) it in a timestamped heartbeat of its own. The peer took the
// timestamp after this node sent the first heartbeat, and before this node received the echo. The timestamp therefore
// gives a lower and an upper bound for the skew (Cristian, "Probabilistic Clock Synchronization", 1989). A delayed
// message makes the bounds wider, but never wrong.
//
// If clocks disagree, the majority is assumed to be right. A tie, as between two replicas, needs a further rule. Each
// node announces whether it has independent evidence against its own clock; see the method examine. A node wins a tie
// if it does not suspect its clock, and every node that disagrees with it does suspect its own. At most one side can
// win. If neither does, both clocks count as wrong.
type wallClock struct {
	peers *peerTable

	// offset converts monotonic time to wall time: monotonic time plus offset is the time since the Unix epoch. It is
	// updated at every reading of the wall clock.
	offset time.Duration

	// agreedOffset is the offset at the last time when most clocks agreed with this node's. It is valid only if
	// hasAgreed is true.
	agreedOffset time.Duration
	hasAgreed    bool

	isSuspect bool // This node has evidence against its own clock; see the method examine.
}

// skew is the wallClock's state for one peer. The fields least and most are the lower and the upper bound on how far
// the peer's wall clock is ahead of this node's wall clock. The bounds are valid only if the field known is true.
type skew struct {
	least, most time.Duration
	known       bool
	isSuspect   bool // The peer suspected its own clock when it took the timestamp.
}

// estimate returns the middle of the bounds.
func (s skew) estimate() time.Duration { return s.least + s.uncertainty() }

// uncertainty returns the largest possible error in the result of the method estimate.
func (s skew) uncertainty() time.Duration { return (s.most - s.least) / 2 }

// tooLarge reports whether the clocks are proven to differ by more than rescind.MaxClockSkew.
func (s skew) tooLarge() bool {
	return s.known && (s.least > rescind.MaxClockSkew || s.most < -rescind.MaxClockSkew)
}

// sinceEpoch converts a wall clock reading to a duration. It clamps the reading, so that later arithmetic cannot
// overflow.
func sinceEpoch(m rescind.Millis) time.Duration {
	return time.Duration(min(max(m, 0), wire.MaxClock)) * time.Millisecond
}

// observe takes a reading of the wall clock, which may have jumped, and returns the new offset.
func (w *wallClock) observe(now time.Duration, wall rescind.Millis) (offset time.Duration) {
	offset = sinceEpoch(wall) - now
	// If the local wall clock has jumped, shift every peer's skew by the size of the jump. The peers' clocks are
	// assumed not to have jumped. The shifted values apply until each skew is measured again.
	for _, p := range w.peers.all() {
		p.skew.least -= offset - w.offset
		p.skew.most -= offset - w.offset
	}
	w.offset = offset
	return offset
}

// suspectBeyond is the smallest error that makes a clock suspect. If two clocks disagree, one is at least this wrong.
const suspectBeyond = rescind.MaxClockSkew / 2

// examine decides whether this node suspects its own clock. The node does so in three cases:
//
//   - The clock has jumped since a majority of the clocks last agreed with it.
//   - The database's clock contradicts this node's clock.
//   - No reading of a database's clock is available, and a majority has never agreed with this node's clock. A new node
//     therefore loses a tie against a running one.
//
// database is nil unless the node has one. isSynced is the result of Core.Synced.
func (w *wallClock) examine(database fleet.Replica, isSynced bool) {
	if isSynced && w.agreesWithMost() {
		w.agreedOffset, w.hasAgreed = w.offset, true
	}

	hasJumped := w.hasAgreed && (w.offset-w.agreedOffset).Abs() > suspectBeyond
	isUnconfirmed := !w.hasAgreed
	if database != nil {
		if lead, isKnown := database.ClockLead(); isKnown {
			isUnconfirmed = lead.Abs() > suspectBeyond
		}
	}
	w.isSuspect = hasJumped || isUnconfirmed
}

// agreesWithMost reports whether a majority of the measured clocks, including this node's own, agree with this node's
// clock. Unreachable peers count too. Otherwise a node whose clock has jumped would stop suspecting it during a short
// network fault.
func (w *wallClock) agreesWithMost() bool {
	margin := 1
	for _, p := range w.peers.all() {
		switch {
		case p.hasLeft() || !p.skew.known:
		case p.skew.tooLarge():
			margin--
		default:
			margin++
		}
	}
	return margin > 0
}

// at returns the wall clock time that corresponds to a reading of the monotonic clock.
func (w *wallClock) at(now time.Duration) rescind.Millis {
	return rescind.Millis((w.offset + now).Milliseconds())
}

// distance returns how far a timestamp is from the wall clock, in either direction.
func (w *wallClock) distance(now time.Duration, timestamp rescind.Millis) time.Duration {
	return (sinceEpoch(timestamp) - now - w.offset).Abs()
}

// measureSkew updates p's skew from the heartbeat b, which has just arrived from p. That heartbeat echoes one that this
// node sent at the time sentAt.
func (w *wallClock) measureSkew(now time.Duration, p *peer, sentAt time.Duration, b *Heartbeat) {
	theirs := time.Duration(b.Clock) * time.Millisecond
	p.skew = skew{
		least:     theirs - w.offset - now,
		most:      theirs + time.Millisecond - w.offset - sentAt,
		known:     true,
		isSuspect: b.HasSuspectClock(),
	}
}

// disagreement implements Core.ClockOff.
func (w *wallClock) disagreement(now time.Duration) (behind time.Duration, off bool) {
	var excessive []time.Duration
	measured := 0
	winsTie := !w.isSuspect
	for _, p := range w.peers.all() {
		if !p.alive(now) || !p.skew.known {
			continue
		}
		measured++
		if p.skew.tooLarge() {
			excessive = append(excessive, p.skew.estimate())
			winsTie = winsTie && p.skew.isSuspect
		}
	}

	agreeing := 1 + measured - len(excessive) // This node's own clock counts too.
	isTie := agreeing == len(excessive)
	if agreeing > len(excessive) || isTie && winsTie {
		return 0, false
	}
	slices.Sort(excessive)
	return excessive[len(excessive)/2], true
}

// isOff reports whether most reachable peers prove this node's wall clock wrong.
func (w *wallClock) isOff(now time.Duration) bool {
	_, off := w.disagreement(now)
	return off
}

// ClockOff reports whether this node's wall clock is proven to differ by more than [rescind.MaxClockSkew] from the
// clocks of most reachable members, unless this node wins the tie that wallClock describes. The first result is the
// median of those differences. It is positive if this node's clock is behind, and negative if it is ahead.
//
// A node that starts with such a clock does not become synchronized until the clock is corrected, because it would
// expire the wrong records and misjudge the current time.
func (c *Core) ClockOff(now time.Duration) (behind time.Duration, off bool) {
	return c.wall.disagreement(now)
}
