package transport

import (
	"errors"
	"fmt"
	"sync"
	"time"
)

const (
	// MaxMessage is the size in bytes of the largest message that a transport carries. It equals the default limit
	// of NATS servers. Larger messages are dropped.
	MaxMessage = 1 << 20

	// MaxDatagram is the size in bytes of the largest message that Memberlist sends as a datagram. Including
	// framing and encryption, the datagram stays below 1,400 bytes, which common tunnels and overlay networks do
	// not fragment.
	MaxDatagram = 1200

	maxCluster = 64  // maximum length of a cluster's name, which labels memberlist's packets
	maxName    = 255 // maximum length of a member's name, which is part of its metadata
)

// Node is the ID by which a transport addresses one member. It equals the member's gossip.Origin.
type Node uint64

// String formats the ID as 16 hexadecimal digits.
func (n Node) String() string { return fmt.Sprintf("%016x", uint64(n)) }

// Handler receives every incoming message, together with the name of the transport that carried it. Several
// goroutines may call it at once. It must not block, because that delays all later messages. It must not close the
// transport, and must not retain msg after it returns.
type Handler func(via string, msg []byte)

// PeerState is the state of another member, as a transport sees it.
type PeerState string

// These are the states of a peer. Memberlist does not report its "suspect" state, so a member stays PeerAlive
// during the seconds between a missed probe and being declared dead.
const (
	PeerAlive PeerState = "alive"
	PeerLeft  PeerState = "left" // The member announced that it was leaving.
	PeerDead  PeerState = "dead" // The member stopped responding.
)

// Peer is another member as a transport sees it.
type Peer struct {
	Node    Node   // 0 if this node cannot parse the metadata in which the member announces its ID
	Name    string // the display name, which need not be unique
	Address string // host:port
	State   PeerState
	Since   time.Time // when this node learned of the state
}

// Status is a snapshot of a transport's condition. Counters start at 0 when the transport is created. They count a
// message once for each destination, and a NATS broadcast has one destination.
//
// Only the field Alone proves that there are no other members; Members is also 0 when they are merely unreachable. For
// NATS, Alone means that the connection and its subscriptions have worked for two seconds and no message has ever
// arrived. For Memberlist, it means that there are no seed addresses, or that every seed turned out to be this node. A
// seed that refuses the connection, does not respond or has another key keeps Alone false.
type Status struct {
	Name       string // "gossip" or "nats"
	Connected  bool   // The transport reaches another member, or is subscribed at a NATS server.
	Address    string // the listening address, or the NATS server's address without credentials
	Alone      bool   // The transport works and has established that there are no other members.
	Members    int    // the number of other live members; always 0 for NATS
	Advertised string // the address that this node advertises to other members; empty for NATS
	Unreached  string // why other members cannot reach the advertised address; empty if no problem is known
	Paths      []Path // connectivity to each live member; empty until the caller copies in Memberlist.Paths
	Largest    int    // the current size limit of a message in bytes; 0 while disconnected
	Regional   bool   // Some members are meant to be reachable only through another transport.
	Refusal    string // why authentication with the server fails; empty if no problem is known

	Sent, SentBytes         uint64 // messages passed to the network
	Received, ReceivedBytes uint64 // messages passed to the handler
	Dropped                 uint64 // messages not sent: queue full, too large, disconnected, failed or closed
	TooLarge                uint64 // the dropped messages that exceeded Largest; always 0 for Memberlist
	Overrun                 uint64 // incoming messages lost because the handler was too slow
	Refused                 uint64 // connections refused by a resource limit; always 0 for NATS
	Errors                  uint64 // failed sends, joins and connections, and malformed messages
	Reconnects              uint64 // reconnections to a server; always 0 for Memberlist
	LoginsRefused           uint64 // connections that failed authentication; always 0 for Memberlist

	// Foreign counts the messages that were encrypted with an unknown key. The NATS transport does not inspect
	// messages, so it leaves Foreign at 0, and the caller must count the messages that it fails to decrypt.
	Foreign   uint64
	ForeignAt time.Time // when the latest message with an unknown key arrived, or zero

	LastError   string    // the text of the latest error, with credentials removed
	LastErrorAt time.Time // when the latest error occurred, or zero
}

var (
	errTooLarge = fmt.Errorf("message is empty or larger than %d bytes", MaxMessage)
)

// sendable reports whether msg has a size that transports accept. It rejects empty messages, because Sealer.Seal
// returns nil when its input is too large.
func sendable(msg []byte) bool { return len(msg) > 0 && len(msg) <= MaxMessage }

func checkMembership(cluster, name string, handler Handler) error {
	switch {
	case cluster == "":
		return errors.New("the cluster's name is empty")
	case len(cluster) > maxCluster:
		return fmt.Errorf("the cluster's name has %d bytes; at most %d are allowed", len(cluster), maxCluster)
	case len(name) > maxName:
		return fmt.Errorf("the node's name has %d bytes; at most %d are allowed", len(name), maxName)
	case handler == nil:
		return errors.New("the handler is missing")
	}
	return nil
}

// gate stops calls to the handler once the transport is closed. It is needed because memberlist and the NATS client
// both have goroutines that briefly outlive their shutdown.
type gate struct {
	handler  Handler
	counters *counters

	mu   sync.RWMutex // mu is read-locked while the handler runs.
	shut bool
}

func (g *gate) deliver(via string, msg []byte) {
	g.mu.RLock()
	defer g.mu.RUnlock()
	if g.shut {
		return
	}
	g.counters.received(len(msg))
	g.handler(via, msg)
}

// close waits for running calls of the handler to return, and prevents further calls.
func (g *gate) close() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.shut = true
}

// signal wakes the receiver of ch, which has a capacity of 1. It never blocks.
func signal(ch chan<- struct{}) {
	select {
	case ch <- struct{}{}:
	default:
	}
}
