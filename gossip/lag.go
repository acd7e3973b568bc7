package gossip

import "rescind/gossip/internal/wire"

// Lag is how far one member is behind another, by what its heartbeats say that it holds. It is
// for people: no promise of the protocol rests on it.
type Lag struct {
	Of      Origin // the member that it is behind
	Records uint64 // of that member's epoch that are announced here, and that it did not have on disk
	Earlier bool   // it may lack records of earlier epochs, too
	Unheard bool   // that member's heartbeats do not reach it
}

const (
	// MaxLagged is the number of members that Lags compares, since its cost grows with the square.
	MaxLagged = 64

	// maxMissed is how old an echo may be, in heartbeats, on a link that works. Views take turns.
	maxMissed = 20
)

// Lags returns whom each of the first MaxLagged members is behind, among these members. It leaves
// out pairs in which nothing is missing, and members that have left.
func (c *Core) Lags(members []Member) map[Origin][]Lag {
	var peers []*peer
	for _, m := range members[:min(len(members), MaxLagged)] {
		if p := c.peers.get(m.Origin); p != nil && !p.left {
			peers = append(peers, p)
		}
	}
	lags := map[Origin][]Lag{}
	for _, p := range peers {
		for _, of := range peers {
			if lag := of.lagIn(p.views[of.origin]); of != p && lag != (Lag{Of: of.origin}) {
				lags[p.origin] = append(lags[p.origin], lag)
			}
		}
	}
	return lags
}

// lagIn compares a view of p's stream, which is zero if there is none, with what is known here.
func (p *peer) lagIn(v VectorEntry) Lag {
	lag := Lag{Of: p.origin, Earlier: !v.Based, Unheard: v.Age == wire.AgeUnknown || v.Age >= aliveWithin}
	switch {
	case v.At.Epoch < p.epoch:
		lag.Records, lag.Earlier, lag.Unheard = p.head, true, true
	case v.At.Epoch == p.epoch:
		lag.Records = p.head - min(p.head, v.At.Seq)
		lag.Unheard = lag.Unheard || p.heartbeatN-min(p.heartbeatN, v.Echo) > maxMissed
	}
	return lag
}
