package gossip

import "rescind/gossip/internal/wire"

// Lag describes how far one member is behind another, according to the lagging member's heartbeats. It is a diagnostic:
// no guarantee of the protocol depends on it.
type Lag struct {
	Of      Origin // the member that is ahead
	Records uint64 // how many records the lagging member lacks from the leading member's current process run
	Earlier bool   // the lagging member may also lack records from the leading member's earlier process runs
	Unheard bool   // the heartbeats of the member that is ahead do not reach the lagging member
}

const (
	// MaxLagged is the number of members that Lags compares. The cost grows with the square of that number.
	MaxLagged = 64

	// maxMissed is the threshold for Lag.Unheard. If a peer is more than maxMissed heartbeats behind in confirming
	// (echoing) a member's heartbeats, the link between the two counts as broken. A smaller backlog is normal, because
	// in a large cluster each heartbeat carries the echoes for only some of the members.
	maxMissed = 20
)

// Lags compares the first MaxLagged members with each other. The result maps each member to a list of the members that
// are ahead of it. It omits members that have left, and pairs in which nothing is missing.
func (c *Core) Lags(members []Member) map[Origin][]Lag {
	var peers []*peer
	for _, m := range members[:min(len(members), MaxLagged)] {
		if p := c.peers.get(m.Origin); p != nil && !p.hasLeft() {
			peers = append(peers, p)
		}
	}
	lags := map[Origin][]Lag{}
	for _, p := range peers {
		for _, of := range peers {
			if lag := of.lagIn(p.current.vector.entry(of.origin)); of != p && lag != (Lag{Of: of.origin}) {
				lags[p.origin] = append(lags[p.origin], lag)
			}
		}
	}
	return lags
}

// lagIn returns how far some other member is behind the peer p. v is the entry for p in the other member's version
// vector. v is zero if the vector has no entry for p.
func (p *peer) lagIn(v VectorEntry) Lag {
	head, number := p.current.stream.end().Seq, p.current.claims.heartbeatNumber()
	lag := Lag{Of: p.origin, Earlier: !v.Based, Unheard: v.Age == wire.AgeUnknown || v.Age >= p.liveness.aliveFor()}
	switch {
	case v.At.Epoch < p.epoch():
		return Lag{Of: p.origin, Records: head, Earlier: true, Unheard: true}
	case v.At.Epoch == p.epoch():
		lag.Records = head - min(head, v.At.Seq)
		lag.Unheard = lag.Unheard || number-min(number, v.Echo) > maxMissed
	}
	return lag
}
