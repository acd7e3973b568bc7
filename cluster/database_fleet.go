package cluster

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"rescind/gossip"
	"rescind/internal/network/delivery"
	"rescind/internal/protocol/fleet"
	"rescind/internal/storage/sqllog"
)

// fleetReplica is a node with a database as a fleet.Replica. In a large fleet, the core has no members, and the
// registrations take their place. All methods are safe for concurrent use.
type fleetReplica struct {
	*sqllog.Log
	network *network
	acks    *ackTracker

	mu sync.Mutex // mu guards left.

	// left holds the replicas that have said that they stop. The listing of a large fleet shows that much later. So does
	// any listing if the replica could not delete its registration, and the members forget that replica sooner.
	left map[gossip.Origin]bool
}

// isQuiet reports whether this node belongs to a large fleet, and exchanges heartbeats with nobody.
func (d *databaseBackend) isQuiet() bool { return d.IsLarge() && len(d.state.members()) == 0 }

func (d *databaseBackend) hasManyAcks() bool { return d.isQuiet() }

// soleTransport prefers NATS in a large fleet, where one message replaces a datagram to each replica. A record that
// the core repeats uses both transports.
func (d *databaseBackend) soleTransport(out gossip.Outgoing) delivery.Transport {
	b, isBatch := out.Message.Body.(*gossip.Batch)
	isNewRecord := isBatch && out.To == 0 && b.Last() > d.lastBroadcast
	if isNewRecord {
		d.lastBroadcast = b.Last()
	}

	switch {
	case !d.isQuiet():
		return d.backendDefaults.soleTransport(out)
	case isNewRecord && d.network.hasBoth() && d.network.nats.Status().Connected:
		return d.network.nats
	}
	return nil
}

// observe learns from a received message who has joined a large fleet, and who has left any fleet.
func (f *fleetReplica) observe(m gossip.Message) {
	_, isLeave := m.Body.(*gossip.Leave)
	if !isLeave && !f.IsLarge() {
		return
	}

	isRegistered := f.IsRegistered(uint64(m.From))
	if f.IsLarge() && (isLeave || !isRegistered) { // Logouts allow for a replica's clock for as long as it is listed.
		f.Recheck(uint64(m.From))
	}
	if isLeave && isRegistered {
		f.mu.Lock()
		defer f.mu.Unlock()
		maps.DeleteFunc(f.left, func(o gossip.Origin, _ bool) bool { return !f.IsRegistered(uint64(o)) })
		f.left[m.From] = true
	}
}

// running returns the other registered replicas that are not known to have stopped.
func (f *fleetReplica) running() []sqllog.Peer {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(f.Peers()), func(p sqllog.Peer) bool {
		return p.IsMissing() || f.left[gossip.Origin(p.Origin)]
	})
}

// stopped returns the registered replicas that have said that they stop.
func (f *fleetReplica) stopped() []gossip.Origin {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Collect(maps.Keys(f.left))
}

// names returns the names of the replicas that gossip reaches. A registration holds no name.
func (f *fleetReplica) names() map[gossip.Origin]string {
	names := map[gossip.Origin]string{}
	if f.network.memberlist != nil {
		for _, p := range f.network.memberlist.Peers() {
			if p.State == delivery.PeerAlive { // A killed replica's successor may have its name.
				names[gossip.Origin(p.Node)] = p.Name
			}
		}
	}
	return names
}

// reachedByGossip returns the names of a large fleet's running replicas that gossip reaches. It includes those whose
// registrations have expired because they are cut off from the database. It returns nil unless the fleet is large.
func (f *fleetReplica) reachedByGossip() map[gossip.Origin]string {
	if !f.IsLarge() {
		return nil
	}
	names := f.names()

	f.mu.Lock()
	defer f.mu.Unlock()
	maps.DeleteFunc(names, func(o gossip.Origin, _ string) bool {
		belongs := f.IsRegistered(uint64(o)) || f.WasRegistered(uint64(o))
		return !belongs || f.left[o]
	})
	return names
}

// fillStatus lists each registered replica of a large fleet as a live member. The log bounds how far this node is
// behind such a member.
func (f *fleetReplica) fillStatus(s *Status) {
	s.Room = fleet.MaxReplicas - 1
	if !f.IsLarge() || len(f.network.transports) == 0 {
		return
	}

	heard := make(map[string]int, len(s.Members))
	for i, m := range s.Members {
		heard[m.Origin] = i
	}
	names := f.names()
	_, readAt := f.Held()
	for _, p := range f.running() {
		origin := gossip.Origin(p.Origin)
		member := Member{
			Name:      cmp.Or(names[origin], origin.String()),
			Origin:    origin.String(),
			Epoch:     s.Epoch,
			State:     MemberAlive,
			Staleness: steady() - readAt,
			Known:     true,
			ClockSkew: f.SkewOf(p),
		}
		if i, isHeard := heard[member.Origin]; !isHeard {
			s.Members = append(s.Members, member)
		} else if s.Members[i].State == MemberUnreachable {
			s.Members[i] = member
		}
	}
	slices.SortStableFunc(s.Members, func(a, b Member) int { return cmp.Compare(a.Name, b.Name) })
}

// judgeClock goes by the registrations in a large fleet, because the core hears few members or none.
func (d *databaseBackend) judgeClock(core *gossip.Core, now time.Duration) (behind time.Duration, isOff bool) {
	if d.IsLarge() && d.state.hasPeers {
		return d.ClockOff()
	}
	return core.ClockOff(now)
}
