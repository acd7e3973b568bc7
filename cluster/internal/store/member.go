package store

import (
	"iter"
	"log/slog"
	"time"

	"rescind"
	"rescind/gossip"
	"rescind/internal/network/delivery"
	"rescind/internal/replica"
	"rescind/internal/storage/durable"
)

// Settings are the node's settings that every store may read. They hold no secret.
type Settings struct {
	HasPeers     bool // The node has a transport.
	ExpectsPeers bool // The settings name seeds or NATS, so other members probably exist.

	Now    func() time.Time // Now reads the wall clock.
	Logger *slog.Logger
}

// NewCore creates a protocol core at the present time.
func (s Settings) NewCore(cfg gossip.Config) *gossip.Core {
	return gossip.New(cfg, replica.SteadyClock(), rescind.MillisOf(s.Now()))
}

// Member is all that a store may ask of its node. A store must not call it before Log.Load, except from
// Registry.Admit, which runs as soon as a transport is open.
type Member interface {
	IsReady() bool
	HasBeenReady() bool
	Policy() replica.Policy

	// View returns the latest published view, or nil before the first. Members returns that view's members.
	View() *View
	Members() []gossip.Member

	// Wake makes the loop call Agreement.Step soon. It never waits.
	Wake()

	// Merge adds stored records to the list, and passes them on to the followers. isCopy says that the store has
	// delivered them before, so they are passed on only if they change the list.
	Merge(records []rescind.Record, isCopy bool)
	Lookup(rescind.Digest) (rescind.Record, bool)
	All() iter.Seq[rescind.Record] // All yields every record that is in the list throughout the call.
	Len() int

	// Clock returns the clock by which records expire, or the zero Clock and false while that clock is not trusted.
	Clock() (_ durable.Clock, isTrusted bool)

	// Memberlist and NATS return nil if that transport is off.
	Memberlist() delivery.Memberlist
	NATS() delivery.NATSClient

	// Decode returns the message in a packet. It counts and logs a packet that cannot be read.
	Decode(p Packet) (_ gossip.Message, isRead bool)

	// SendOnNATS encrypts the bytes, and sends them to one node. It drops them while NATS is not open.
	SendOnNATS(to gossip.Origin, plain []byte)

	// Foreign reports which kinds of nodes are running that this node cannot talk to.
	Foreign() Foreign

	// Overdue returns the writes that should now ask for acknowledgements again, and starts their next round.
	// hasWaiters reports whether any stored write still waits.
	Overdue() (_ []Overdue, hasWaiters bool)
}

// Packet is a received message that is not decoded yet.
type Packet struct {
	Via   string // This is the name of the transport.
	Plain []byte
	Err   error // This error says why the message could not be decrypted.
}

// IsNATS reports whether the transport with this name is NATS. The other names belong to gossip.
func IsNATS(via string) bool { return via != "gossip" && via != delivery.ViaEpidemic }

// Foreign describes the running nodes that this node cannot talk to. Any of them may hold a list.
type Foreign struct {
	OtherVersion   bool // A node has an unsupported protocol version.
	OtherKeyOnNATS bool // Messages with another key arrive. Only NATS delivers such messages.
	OtherKeyAtSeed bool // A node at a seed has another key or another name, but not both.
}

// Overdue is a stored write that still lacks acknowledgements. At most one of Registered, Voters and Needs is set.
type Overdue struct {
	Registered []gossip.Origin // The write waits for these results of Registry.Registered.
	Voters     []gossip.Origin // These results of Agreement.Voters have not acknowledged it.
	Needs      int             // The write needs this many acknowledgements in all, from any nodes.

	Rounds int // The write has asked this often before, up to a limit.
	Age    time.Duration
}
