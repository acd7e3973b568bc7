package cluster

import (
	"slices"
	"sync"

	"rescind/gossip"
	"rescind/internal/network/delivery"
)

// With both transports, NATS is the standby for the most frequent messages, because a second copy of each would more
// than double the work of a logout:
//
//   - An urgent record goes over gossip alone. If a peer has not acknowledged it after 20 ms, the core repeats it, and
//     the repeat uses both transports. A record that the core might not repeat uses both at once.
//   - An acknowledgement goes over gossip alone, unless the peer's batches also arrive another way.
//   - In memory, a slow heartbeat goes over gossip alone. If it goes missing, the receivers ask for fast ones, which
//     use both.

// gossipSuffices reports whether the message is a broadcast that may skip NATS.
func (l *loop) gossipSuffices(out gossip.Outgoing) bool {
	if out.To != 0 || !l.natsIsStandby {
		return false
	}
	switch b := out.Message.Body.(type) {
	case *gossip.Heartbeat:
		return b.Slowdown > 0 && b.InMemory
	case *gossip.Batch:
		members := l.state.members()
		return l.hasExpedited && len(members) <= gossip.MaxResentMembers &&
			b.Last() <= l.writer.acks.HeldByAll(members)+gossip.MaxResent
	}
	return false
}

func (n *network) hasBoth() bool { return n.memberlist != nil && n.nats != nil }

// natsCanStandBy reports whether both transports run, gossip has a route to every live member, and the core would
// repeat a record to each of them.
func (n *network) natsCanStandBy(members []gossip.Member) bool {
	return n.hasBoth() && !slices.ContainsFunc(members, func(m gossip.Member) bool {
		return m.Alive && !(m.Synced && m.Echoes && n.memberlist.Limit(delivery.Node(m.Origin)) > 0)
	})
}

// ackRoutes decides which acknowledgements also go over NATS. Gossip may work in only one direction, and the copy of a
// batch on NATS may arrive after the acknowledgement has been sent. ackRoutes therefore keeps that acknowledgement,
// which goes over NATS when the copy arrives. The zero value is ready for concurrent use.
type ackRoutes struct {
	mu    sync.Mutex
	peers map[gossip.Origin]*ackRoute
}

// ackRoute describes the latest batches of one peer.
type ackRoute struct {
	batches  [16]messageID // The latest is first. NATS may lag several batches behind gossip.
	usesNATS bool          // A batch came by NATS or memberlist's broadcast queue. Each new batch resets this.
	withheld []byte        // The latest encrypted acknowledgement that has gone over gossip alone, or nil.
}

// messageID is the end of an encrypted message's authentication tag, which only copies of that message share.
type messageID [8]byte

func idOf(message []byte) messageID { return messageID(message[len(message)-len(messageID{}):]) }

// maxAckRoutes bounds the memory for peers that have gone. At this size, ackRoutes drops all entries. A peer without
// an entry gets acknowledgements over both transports.
const maxAckRoutes = 256

// noteBatch records that the encrypted batch has arrived from a peer. It returns an acknowledgement that must now be
// sent to that peer over NATS, or nil.
func (r *ackRoutes) noteBatch(from gossip.Origin, batch []byte, isDirect bool) (ack []byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	route := r.peers[from]
	if route == nil {
		if r.peers == nil || len(r.peers) >= maxAckRoutes {
			r.peers = map[gossip.Origin]*ackRoute{}
		}
		route = new(ackRoute)
		r.peers[from] = route
	}
	if id := idOf(batch); !slices.Contains(route.batches[:], id) {
		copy(route.batches[1:], route.batches[:])
		route.batches[0], route.usesNATS = id, false
	}
	if isDirect {
		return nil
	}
	return route.useNATS()
}

// noteCopy records that NATS has delivered a copy of an encrypted message. If the message is a peer's recent batch,
// noteCopy returns that peer and its withheld acknowledgement, if there is one.
func (r *ackRoutes) noteCopy(message []byte) (to gossip.Origin, ack []byte) {
	id := idOf(message)
	r.mu.Lock()
	defer r.mu.Unlock()
	for from, route := range r.peers {
		if slices.Contains(route.batches[:], id) {
			return from, route.useNATS()
		}
	}
	return 0, nil
}

func (r *ackRoute) useNATS() (ack []byte) {
	ack, r.withheld, r.usesNATS = r.withheld, nil, true
	return ack
}

// withhold reports whether the encrypted acknowledgement may leave out NATS, and keeps it if so.
func (r *ackRoutes) withhold(to gossip.Origin, ack []byte) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	route := r.peers[to]
	if route == nil || route.usesNATS {
		return false
	}
	route.withheld = ack
	return true
}
