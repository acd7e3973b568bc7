package sqllog

import (
	"math"
	"slices"
	"time"
)

// A replica that crashes stays registered for RegistrationTTL. If another replica registers at its address, the first
// one has stopped, because two processes cannot listen at one address.
//
// But replicas on different machines can advertise the same address, as on Docker's default bridge. They then keep
// writing their rows in turn, and a replica of a small fleet does so as soon as it sees a new one. So an address has a
// successor only if one replica has written there last, and no other has written since that one appeared.
//
// The older replica can still be mistaken for a predecessor until it has renewed its registration twice, and while it
// is frozen or lacks the database.

// Succeeded returns the origins of the peers whose address a successor has taken, which may be this replica. The list
// holds every logout that those peers have confirmed.
func (l *Log) Succeeded() map[uint64]bool {
	// A logout that this replica has not acknowledged was committed at least FreshFor before it returned. So a read finds
	// it unless that read began more than FreshFor before the author's successor was listed.
	_, readAt := l.Held()
	self := Peer{Origin: l.origin, Address: l.cfg.Address(), wroteAfter: momentOf(math.MaxInt64)}
	return succeededAmong(append(slices.Clone(l.Peers()), self), readAt+FreshFor)
}

// succeededAmong ignores the successors that were first listed after the time listedBy.
func succeededAmong(replicas []Peer, listedBy time.Duration) map[uint64]bool {
	atAddress := map[string][]Peer{}
	for _, p := range replicas {
		if p.Address != "" {
			atAddress[p.Address] = append(atAddress[p.Address], p)
		}
	}

	succeeded := map[uint64]bool{}
	for _, sharers := range atAddress {
		for _, successor := range sharers {
			isOutlived := slices.ContainsFunc(sharers, func(p Peer) bool { return p.hasOutlived(successor) })
			if isOutlived || successor.listedFrom > listedBy {
				continue
			}
			for _, p := range sharers {
				if successor.hasOutlived(p) {
					succeeded[p.Origin] = true
				}
			}
		}
	}
	return succeeded
}

// hasOutlived reports whether p has written its row after another replica was first listed.
func (p Peer) hasOutlived(other Peer) bool {
	return p.Origin != other.Origin && p.wroteAfter.isSet && p.wroteAfter.at >= other.listedFrom
}
