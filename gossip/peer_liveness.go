package gossip

import (
	"time"

	"rescind/gossip/internal/wire"
)

// liveness records when a peer was last known to be running. A replayed heartbeat neither makes the peer look alive
// nor undoes its removal.
type liveness struct {
	// heardAt is when this node, or a node that reported it, last received the peer's heartbeat. It never decreases,
	// except when the first report replaces a guess.
	heardAt time.Duration

	// guessed is true while heardAt is only the time at which this node learned of the peer, from storage or from a report
	// without an age. A guess is never passed on to other nodes.
	guessed bool

	met     bool // a fresh heartbeat of any epoch has arrived during this process run; never becomes false again
	removed bool // an administrator has removed the peer, and no recent heartbeat has arrived since; see Core.Remove
}

// lastHeardAt returns the liveness of a new peer whose last heartbeat was received at the given time.
func lastHeardAt(at time.Duration) liveness { return liveness{heardAt: at} }

// presumedAlive returns the liveness of a new peer for which the time of the last heartbeat is unknown.
func presumedAlive(now time.Duration) liveness { return liveness{heardAt: now, guessed: true} }

// heardDirectly records a heartbeat from the peer. sentAt is the heartbeat's effective send time. isEcho is true if the
// heartbeat echoes one of this node's heartbeats.
func (l *liveness) heardDirectly(now, sentAt time.Duration, isEcho bool) {
	fresh := sentAt == now
	l.met = l.met || fresh
	l.removed = l.removed && !isEcho && !fresh
	l.guessed = l.guessed && sentAt < l.heardAt
	l.heardAt = max(l.heardAt, sentAt)
}

// heardIndirectly records a third node's report of how long ago it last received a heartbeat from the peer.
func (l *liveness) heardIndirectly(now, age time.Duration) {
	switch {
	case age == wire.AgeUnknown:
	case l.guessed:
		l.heardAt, l.guessed = now-age, false
	default:
		l.heardAt = max(l.heardAt, now-age)
	}
}

// remove marks the peer as removed until its next recent heartbeat.
func (l *liveness) remove() { l.removed = true }

func (l *liveness) isRemoved() bool { return l.removed }

// isGuessed reports whether the time of the peer's last heartbeat is unknown.
func (l *liveness) isGuessed() bool { return l.guessed }

// wasMet reports whether a fresh heartbeat from the peer has arrived during this process run.
func (l *liveness) wasMet() bool { return l.met }

func (l *liveness) lastHeard() time.Duration { return l.heardAt }

// silence returns the time since the peer's last heartbeat.
func (l *liveness) silence(now time.Duration) time.Duration { return now - l.heardAt }

// age returns the value of VectorEntry.Age that this node reports for the peer.
func (l *liveness) age(now time.Duration) time.Duration {
	if l.guessed {
		return wire.AgeUnknown
	}
	return max(0, l.silence(now))
}
