package gossiptest

import (
	"fmt"
	"math"
	"time"

	"rescind"
	"rescind/gossip"
)

// hearing is what a node has heard of another since it was started.
type hearing struct {
	epoch, n uint64        // the other's epoch and last heartbeat when this node was started: what it says later is news
	at       time.Duration // when such news last came; 0: never
}

// heardLately is how long after its last heartbeat a member can still be heard.
const heardLately = 2 * gossip.HeartbeatEvery

// waitsFor is how long a starting node waits for who does not answer it.
const waitsFor = 10 * time.Second

// listen begins anew what n has heard.
func (s *Sim) listen(n *node) {
	n.startedAt, n.heard = s.now, make([]hearing, len(s.nodes))
	for i, q := range s.nodes {
		n.heard[i] = hearing{epoch: q.disk.epoch, n: q.heartbeatN}
	}
}

// hears notes that n receives m. What was recorded before n was started does not count, nor
// what comes late of a member that has said that it leaves.
func (s *Sim) hears(n *node, m gossip.Message) {
	q := s.byOrigin(m.From)
	if q == nil || q.index >= len(n.heard) || m.Epoch != q.disk.epoch {
		return
	}
	h := &n.heard[q.index]
	switch b := m.Body.(type) {
	case *gossip.Leave:
		*h = hearing{epoch: m.Epoch, n: math.MaxUint64}
	case *gossip.Heartbeat: // by its date it may be a recorded one
		dated := time.Duration(m.Clock-s.wall(n)).Abs() <= time.Duration(rescind.MaxClockSkew/time.Millisecond)
		if dated && (m.Epoch > h.epoch || b.N > h.n) {
			h.at = s.now
		}
	}
}

// checkHeard: a node that becomes ready holds all that the members it hears had
// acknowledged before it was started, whoever it has caught up with.
func (s *Sim) checkHeard(n *node) error {
	if s.now-n.startedAt >= waitsFor {
		return nil
	}
	for _, a := range n.lacks {
		if a.at >= n.startedAt || a.node >= len(n.heard) {
			continue
		}
		if at := n.heard[a.node].at; at != 0 && at < s.now && s.now-at <= heardLately && !s.holds(n, a) {
			return fmt.Errorf("at %v: n%d has synchronised, hears n%d and lacks %v, "+
				"which that had acknowledged at %v, before n%d was started at %v",
				s.now, n.index, a.node, a.record.Digest, a.at, n.index, n.startedAt)
		}
	}
	return nil
}
