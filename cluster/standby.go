package cluster

import (
	"slices"

	"rescind/gossip"
	"rescind/internal/network/delivery"
)

// standby lets a node with both transports send its most frequent messages over only one, because a second copy of
// each would more than double the work of a logout. A message skips a transport only if its loss would be noticed:
//
//   - An urgent record goes over gossip alone. If a peer has not acknowledged it after 20 ms, the core resends it over
//     both transports. A record that the core might not resend uses both at once.
//   - In a large fleet, a new record goes over NATS alone, where one message replaces a datagram to each replica. If
//     the core resends the record, it uses both transports.
//   - In memory, a slow heartbeat goes over gossip alone. If it is lost, the receivers ask for fast ones, which use
//     both transports.
//   - An acknowledgement goes over gossip alone, unless the peer's batches also arrive another way; see ackRoutes.
type standby struct {
	acks ackRoutes

	// Only the loop uses the fields below.
	gossipReachesAll bool   // Gossip has a route to every live member, and the core would resend a record to each.
	lastBroadcast    uint64 // This node's records have been broadcast up to this sequence number.
}

// route says which transports carry a broadcast.
type route uint8

const (
	overAll route = iota
	overGossip
	overNATS // The message uses both transports while NATS is disconnected.
)

// routeFacts are what the choice of a route depends on, besides the message.
type routeFacts struct {
	isLargeFleet bool

	// The core resends the new records up to this sequence number if a peer does not acknowledge them. It is 0 if the
	// core would resend none.
	resendsUpTo uint64
}

// observe updates gossipReachesAll from the present members, and from the routes that memberlist has to them.
func (s *standby) observe(members []gossip.Member, memberlist delivery.Transport) {
	s.gossipReachesAll = !slices.ContainsFunc(members, func(m gossip.Member) bool {
		getsResentRecords := m.Synced && m.Echoes
		hasRoute := memberlist.Limit(delivery.Node(m.Origin)) > 0
		return m.Alive && !(getsResentRecords && hasRoute)
	})
}

// routeOf chooses the route of a message. The loop must pass it every message that it sends, in order.
func (s *standby) routeOf(out gossip.Outgoing, facts routeFacts) route {
	if isBroadcast := out.To == 0; !isBroadcast {
		return overAll
	}

	gossipSuffices := s.gossipReachesAll && !facts.isLargeFleet
	switch body := out.Message.Body.(type) {
	case *gossip.Heartbeat:
		isSlow := body.InMemory && body.Slowdown > 0
		if isSlow && gossipSuffices {
			return overGossip
		}
	case *gossip.Batch:
		isNew := body.Last() > s.lastBroadcast
		s.lastBroadcast = max(s.lastBroadcast, body.Last())
		if isNew && facts.isLargeFleet {
			return overNATS
		}
		if gossipSuffices && body.Last() <= facts.resendsUpTo {
			return overGossip
		}
	}
	return overAll
}
