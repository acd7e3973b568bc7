package gossip

import (
	"time"

	"rescind/internal/fleet"
)

const (
	// orphanedAfter is how long after a replica's last message its records may still appear in the shared log.
	orphanedAfter = 2 * time.Second

	// copyEvery limits the requests for a copy of the list, which a replica without a database can cause again and again.
	copyEvery = time.Minute
)

// orphans finds the records that a quiet node has received, and that will never reach the shared log. Each replica
// appends only its own records, so that happens when a replica stops during an outage.
type orphans struct {
	core     *Core
	unlogged map[Origin]unlogged
	copyAt   time.Duration // No copy is requested before this time.
}

// unlogged describes a replica whose records have arrived ahead of the shared log.
type unlogged struct {
	seq     uint64
	heardAt time.Duration
	hasLeft bool
}

// note records that the records of origin have arrived up to seq.
func (o *orphans) note(now time.Duration, origin Origin, seq uint64) {
	u, isKnown := o.unlogged[origin]
	hasCapacity := isKnown || len(o.unlogged) < fleet.MaxProcesses
	if hasCapacity && seq > o.core.logged[origin].Seq {
		u.seq = max(u.seq, seq)
		u.heardAt = now
		o.unlogged[origin] = u
	}
}

// noteLeave records that a replica has stopped. During an outage, it cannot delete its registration.
func (o *orphans) noteLeave(now time.Duration, origin Origin) {
	if u, isKnown := o.unlogged[origin]; isKnown {
		o.unlogged[origin] = unlogged{seq: u.seq, heardAt: now, hasLeft: true}
	}
}

// settle requests a copy of the list if there are orphans. It is called after a read of the shared log.
func (o *orphans) settle(now time.Duration) {
	c := o.core
	mayCopy := now >= o.copyAt
	for origin, u := range o.unlogged {
		p := c.peers.get(origin)
		isCommittedHere := p != nil && !p.usesSharedLog() && p.watermarks.stored().Seq >= u.seq
		hasStopped := u.hasLeft || !fleet.Of(c).IsRegistered(uint64(origin))

		switch {
		case c.logged[origin].Seq >= u.seq, isCommittedHere:
			delete(o.unlogged, origin)
		case hasStopped && mayCopy && c.loggedAsOf > u.heardAt+orphanedAfter:
			delete(o.unlogged, origin)
			o.copyAt = now + copyEvery
			fleet.Of(c).RequestCopy()
		}
	}
}
