package cluster

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"rescind"
	"rescind/gossip"
	"rescind/gossip/transport"
	"rescind/internal/telemetry"
)

// Bounds of what waits for the loop.
const (
	maxArrivals     = 4096
	maxArrivedBytes = 64 << 20
)

// arrival is a message that waits, and its length on the wire.
type arrival struct {
	gossip.Message
	bytes int64
}

// inbox holds what has arrived, bounded by number and by bytes. Invariant: bytes
// is at least the sum over messages.
type inbox struct {
	messages chan arrival
	bytes    *atomic.Int64
}

func newInbox() inbox {
	return inbox{messages: make(chan arrival, maxArrivals), bytes: new(atomic.Int64)}
}

// put reports false if there is no room.
func (b inbox) put(a arrival) bool {
	if b.bytes.Add(a.bytes) <= maxArrivedBytes {
		select {
		case b.messages <- a:
			return true
		default:
		}
	}
	b.bytes.Add(-a.bytes)
	return false
}

// taken notes that a is no longer here.
func (b inbox) taken(a arrival) { b.bytes.Add(-a.bytes) }

// plaintexts holds empty slices for messages between their sealed and their decoded form.
var plaintexts = sync.Pool{New: func() any { return new([]byte) }}

// receive takes a message from a transport, and keeps nothing of sealed. It never blocks: what does not fit
// is dropped, and repaired later.
func (n *Node) receive(via string, sealed []byte) {
	telemetry.MarkStage(n.cfg.Name, telemetry.Arrived)
	path := pathOf(via)
	if err := n.guard.Seen(path, sealed); err != nil {
		n.again(err) // a second copy is not worth opening
		return
	}
	memory := plaintexts.Get().(*[]byte)
	defer plaintexts.Put(memory)
	*memory = slices.Grow(*memory, len(sealed))
	plain, err := n.sealer.AppendOpen(*memory, sealed)
	if err != nil {
		if errors.Is(err, transport.ErrForged) {
			n.lastForeign.Store(time.Now().UnixNano())
		}
		n.refuse("a message that is not encrypted with this cluster's key", err)
		return
	}
	m, err := gossip.Decode(plain)
	switch {
	case errors.Is(err, gossip.ErrNextVersion):
		if c := n.counters.nextVersion.Add(1); telemetry.ShouldLog(c) {
			n.log.Info("ignored a message from an upgraded node; that node will switch to this node's protocol version "+
				"once it hears from this node",
				"so_far", c)
		}
		return
	case errors.Is(err, gossip.ErrVersion):
		n.counters.OtherVersion.Add(1)
		n.noteOtherVersion(path, sealed, plain)
		n.refuse("a node with another protocol version; upgrade the older nodes", err)
		return
	case errors.Is(err, gossip.ErrUnsigned):
		if c := n.counters.Unsigned.Add(1); telemetry.ShouldLog(c) {
			n.log.Warn("ignored a message that its claimed sender did not sign: a holder of the cluster key is "+
				"impersonating a member", "so_far", c)
		}
		return
	case err != nil:
		n.counters.Malformed.Add(1)
		n.log.Debug("ignored a malformed message", "error", err)
		return
	}
	apart := time.Duration(rescind.MillisOf(n.cfg.Now())-m.Clock) * time.Millisecond
	if err := n.guard.Admit(path, sealed, apart.Abs() <= rescind.MaxClockSkew); err != nil {
		n.again(err)
		return
	}
	// News takes effect at once. The core will say the same a little later, and
	// records may be applied any number of times.
	if b, ok := m.Body.(*gossip.Batch); ok {
		telemetry.MarkStage(n.cfg.Name, telemetry.Opened)
		n.counters.first(via, n.apply(b.Records))
		telemetry.MarkStage(n.cfg.Name, telemetry.Applied)
	}
	if !n.inbox.put(arrival{m, int64(len(plain))}) {
		n.counters.Dropped.Add(1)
	}
}

// transportChanged wakes the loop. It never blocks.
func (n *Node) transportChanged() {
	select {
	case n.connected <- struct{}{}:
	default:
	}
}

// pathOf numbers the transports.
func pathOf(via string) int {
	if via == "gossip" {
		return 0
	}
	return 1
}

// again counts a message that has come before. By another transport that is how it should
// be; else somebody sends what it has recorded, or the network doubles datagrams.
func (n *Node) again(err error) {
	if errors.Is(err, transport.ErrDuplicate) {
		n.counters.Duplicates.Add(1)
		return
	}
	if c := n.counters.Replayed.Add(1); telemetry.ShouldLog(c) {
		n.log.Warn("ignored a duplicate message: it was replayed, or the network duplicated it", "so_far", c)
	}
}

func (n *Node) refuse(what string, err error) {
	if c := n.counters.Refused.Add(1); telemetry.ShouldLog(c) {
		n.log.Warn("ignored "+what, "error", err, "so_far", c)
	}
}

// move gives a message to the transports. Small ones go by all of them, and the
// first to arrive wins. Large ones, which are answers to a request, go by one,
// a different one each time, so that a retry tries another way.
func (n *Node) move(out gossip.Outgoing) {
	memory := plaintexts.Get().(*[]byte)
	defer plaintexts.Put(memory)
	plain := out.Message.Append(*memory)
	*memory = plain[:0]
	n.counters.sent(out.Message.Body, len(plain))
	if len(n.transports) == 0 {
		return
	}
	sealed := n.sealer.Seal(plain)
	if _, ok := out.Message.Body.(*gossip.Batch); ok {
		telemetry.MarkStage(n.cfg.Name, telemetry.Encrypted)
	}
	if out.To == 0 {
		for _, c := range n.transports {
			c.Broadcast(sealed)
		}
		return
	}
	to := transport.Node(out.To)
	if len(sealed) <= smallMessage {
		for _, c := range n.transports {
			c.Send(to, sealed)
		}
		return
	}
	turn := int(n.turn.Add(1))
	for i := range n.transports {
		if n.transports[(turn+i)%len(n.transports)].Send(to, sealed) {
			return
		}
	}
}

// smallMessage is what fits one datagram.
const smallMessage = 1200
