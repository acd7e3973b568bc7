package cluster

import (
	"slices"
	"sync"

	"rescind/gossip"
	"rescind/internal/network/delivery"
)

// sendAck sends an acknowledgement from a node with both transports. It always tries gossip. If gossip takes the
// message, sendAck withholds the copy for NATS, provided that the peer's latest batch came directly over gossip, and no
// recent batch has arrived another way since.
func (n *network) sendAck(to gossip.Origin, sealed []byte) {
	isSent := n.memberlist.Send(delivery.Node(to), sealed)
	if isSent && n.standby.acks.withhold(to, sealed) {
		return
	}
	n.nats.Send(delivery.Node(to), sealed)
}

// sendWithheld sends the copy of an acknowledgement that sendAck has withheld, unless it is nil.
func (n *network) sendWithheld(to gossip.Origin, ack []byte) {
	if ack != nil {
		n.nats.Send(delivery.Node(to), ack)
	}
}

// ackRoutes decides which acknowledgements also go over NATS. The zero value is ready for concurrent use.
//
// Gossip may work in only one direction, so that a peer's batch arrives but the acknowledgement is lost. The peer then
// resends the batch over both transports. So ackRoutes keeps the latest acknowledgement that has gone over gossip
// alone, and releases it for NATS when a copy of a recent batch arrives there.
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
	ack = r.withheld
	r.withheld = nil
	r.usesNATS = true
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
