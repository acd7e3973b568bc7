package cluster

import (
	"fmt"
	"time"

	"rescind/gossip"
	"rescind/gossip/transport"
	"rescind/internal/recordfmt"
)

// messageFrame is what a message of records has beside them: the seal, the header,
// and the views of some members.
const messageFrame = transport.Overhead + 128

const (
	// limitsEvery is how often the transports are asked how much a message may hold.
	limitsEvery = 250 * time.Millisecond
	// stuckAfter is how many requests for a part of the state stay unanswered
	// before it is said.
	stuckAfter = 3
)

// tellLimits tells the core how many records a message may hold, so that it does
// not make what no transport moves.
func (l *loop) tellLimits(now time.Duration, members []gossip.Member) {
	if now < l.limited+limitsEvery {
		return
	}
	l.limited = now
	l.core.SetLimit(0, l.node.recordsTo(0))
	for _, m := range members {
		l.core.SetLimit(m.Origin, l.node.recordsTo(transport.Node(m.Origin)))
	}
}

// recordsTo is how many records a message to a member may hold; 0 where no transport
// says anything about it.
func (n *Node) recordsTo(to transport.Node) int {
	most := 0
	for _, c := range n.transports {
		most = max(most, c.Limit(to))
	}
	if most == 0 {
		return 0
	}
	return max(1, (most-messageFrame)/recordfmt.Size)
}

// stuck says why the transfer of the state does not end, if it gets no answer.
func (l *loop) stuck() []Reason {
	t, under := l.core.Transfer()
	if !under || t.Unanswered < stuckAfter {
		return nil
	}
	name := t.DonorName
	if name == "" {
		name = t.Donor.String()
	}
	text := fmt.Sprintf("the transfer of revocations is stalled: %s did not answer %d requests, the latest for %d "+
		"records (%d bytes); small messages arrive but large ones do not, so check for an MTU mismatch or a firewall "+
		"that allows UDP but blocks TCP",
		name, t.Unanswered, t.Portion, t.Portion*recordfmt.Size)
	for _, c := range l.node.transports {
		if s := c.Status(); s.Largest > 0 && s.Largest < transport.MaxMessage {
			text += fmt.Sprintf("; %s accepts messages of at most %d bytes (max_payload of the NATS "+
				"server)", s.Name, s.Largest)
		}
	}
	return []Reason{{ReasonNarrow, text}}
}
