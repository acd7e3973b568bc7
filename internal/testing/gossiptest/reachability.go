package gossiptest

import (
	"fmt"
	"math"
	"time"

	"rescind"
	"rescind/gossip"
)

// hearing records what a node has received from one peer since the node started.
type hearing struct {
	epoch, n uint64        // the peer's epoch and latest heartbeat number at the time when the node started
	at       time.Duration // when a later heartbeat last arrived; 0 for never
}

// heardLately is how long a member is considered reachable after its last heartbeat.
const heardLately = 2 * gossip.HeartbeatEvery

// waitsFor is how long a starting node waits for a member that does not answer.
const waitsFor = 10 * time.Second

// listen clears the record of the heartbeats that n has received. It runs when n starts.
func (s *Sim) listen(n *node) {
	n.startedAt, n.heard = s.now, make([]hearing, len(s.nodes))
	for i, q := range s.nodes {
		n.heard[i] = hearing{epoch: q.disk.epoch, n: q.heartbeatN}
	}
}

// hears notes the arrival of a heartbeat or leave message m at node n, for checkHeard. It ignores heartbeats that were
// sent before n started, or that arrive after the sender's leave message.
func (s *Sim) hears(n *node, m gossip.Message) {
	q := s.byOrigin(m.From)
	if q == nil || q.index >= len(n.heard) || m.Epoch != q.disk.epoch {
		return
	}
	h := &n.heard[q.index]
	switch b := m.Body.(type) {
	case *gossip.Leave:
		*h = hearing{epoch: m.Epoch, n: math.MaxUint64}
	case *gossip.Heartbeat: // A heartbeat with an old timestamp may be a replay.
		dated := time.Duration(m.Clock-s.wall(n)).Abs() <= time.Duration(rescind.MaxClockSkew/time.Millisecond)
		if dated && (m.Epoch > h.epoch || b.N > h.n) {
			h.at = s.now
		}
	}
}

// checkHeard verifies a node n that has just become ready. n must hold every record that was acknowledged before n
// started, if n can reach the member that acknowledged it. This applies to all reachable members, not only the one from
// which n caught up.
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
