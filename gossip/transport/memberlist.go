package transport

import (
	"cmp"
	"context"
	"fmt"
	"log"
	"log/slog"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"

	"rescind/internal/base/secret"
	"rescind/internal/network/delivery"
	"rescind/internal/protocol/fleet"
)

// MemberlistConfig configures a [Memberlist] transport.
type MemberlistConfig struct {
	secret.Redacted[*MemberlistConfig]

	// Cluster is the cluster's name, of 1 to 64 bytes. Memberlist labels its packets and streams with this name, and
	// rejects traffic that has another label.
	Cluster string

	// Name is this node's display name. It has at most 255 bytes, and need not be unique.
	Name string

	// Node is this node's ID, which other members pass to Send to reach it.
	Node delivery.Node

	// Bind is the host:port to listen on, for both UDP and TCP. Port 0 picks a free port, and an empty host means
	// all interfaces.
	Bind string

	// Advertise is the host:port at which other members reach this node. Port 0 means the listening port. If
	// Advertise is empty, the node advertises Bind. If Bind means all interfaces, the node advertises this host's
	// private address, and fails to start if that is ambiguous.
	Advertise string

	// Join lists the nodes to contact when joining (seeds), each as host:port, dns+name:port or dnssrv+name. Names are
	// resolved again for every attempt, and all their addresses are tried. If Join is empty, the node waits for other
	// members to join it.
	Join []string

	// Regional declares that some members are meant to be reachable only through another transport. It is copied to
	// Status and has no other effect.
	Regional bool

	// SparseChecks makes the interval between the checks of a working path grow with the number of members, so that an
	// idle member's work stays constant. A firewall rule that blocks a path later is then noticed later. It also tunes
	// how memberlist spreads the news of members: with more repeats if Join is set, and with rarer exchanges if not.
	SparseChecks bool

	// WatchesMembers makes the node keep an idle connection to each member, so that [Memberlist.Survey] can tell a
	// crash from a firewall.
	WatchesMembers bool

	// JoinGrace is for seeds that normally list starting and stopped nodes too. If it is not 0, a failure to join is
	// logged as a warning only once this node has been without members for that long.
	JoinGrace time.Duration

	// Keys encrypt and authenticate memberlist's own traffic. Each has 32 bytes. The first key encrypts, and all
	// keys decrypt. Without keys, the traffic is not encrypted and only loopback addresses are allowed.
	Keys [][]byte

	// MaxStreamBytes limits the total memory that incoming connections may use. The limit is needed because a message
	// must be read in full before its sender can be authenticated. 0 means 64 MiB.
	MaxStreamBytes int64

	// Handler receives the incoming messages. It is required.
	Handler delivery.Handler

	// Logger receives messages for operators, and memberlist's own log at debug level. nil means slog.Default().
	Logger *slog.Logger

	// OnChange, if not nil, is called after members join, leave or die. Calls are never concurrent, and several
	// changes may be coalesced into one call. OnChange must not close the transport.
	OnChange func()
}

func (c *MemberlistConfig) validate() error {
	if err := checkMembership(c.Cluster, c.Name, c.Handler); err != nil {
		return err
	}
	if err := checkKeys(c.Keys); err != nil {
		return err
	}
	for _, seed := range c.Join {
		if err := checkSeed(seed); err != nil {
			return err
		}
	}
	return nil
}

// Memberlist is a transport without a broker, in which every member sends directly to every other member. Its
// methods are safe for concurrent use.
type Memberlist struct {
	// database holds the argument of SetDatabase. It is nil for a node without a database.
	database atomic.Pointer[fleet.Replica]

	cfg       MemberlistConfig
	log       *slog.Logger
	bound     netip.AddrPort
	transport *transport
	present   atomic.Pointer[presence]
	listLog   *log.Logger                        // the logger passed to memberlist
	setKeys   sync.Mutex                         // serializes SetKeys
	keys      secret.Pointer[memberlist.Keyring] // nil if traffic is not encrypted

	roster    *roster
	epidemic  *epidemic
	streams   streams
	datagrams chan datagram
	gate      gate
	counters  counters
	changed   chan struct{} // wakes the goroutine that calls OnChange; has capacity 1
	joinNow   chan struct{} // makes keepJoined contact the seeds at once; has capacity 1

	addresses  addressBook
	found      chan foundNode
	otherKeyAt atomic.Int64 // when a seed last answered with another key or name, in Unix nanoseconds

	sawOtherCluster atomic.Bool // A survey has found another cluster, and has logged that.

	// foundNoMember is true if there are no seeds, or if the latest attempt to join had no error and found no member.
	foundNoMember atomic.Bool

	paths     paths
	unreached atomic.Pointer[string] // why other members cannot reach this node, or nil

	tried   atomic.Bool // Every seed has been tried at least once.
	closing atomic.Bool
	once    sync.Once
	err     error // the result of Close
	stop    context.CancelFunc
	running sync.WaitGroup

	// The goroutine watchAddress is stopped and awaited apart from the others; see stopWatchingAddress.
	cancelAddressWatch context.CancelFunc
	addressWatch       sync.WaitGroup
}

// SetDatabase tells the transport that its node is a replica with a database. The transport then checks fewer paths,
// because the database makes up for a blocked one.
func (m *Memberlist) SetDatabase(r fleet.Replica) { m.database.Store(&r) }

// maxDatagrams is the capacity of the queue of outgoing datagrams, which thus holds a few megabytes at most.
const maxDatagrams = 4096

// datagram is an entry in the queue of small outgoing messages. If the field flushed is not nil, the entry is a marker
// without a message. The sending goroutine closes that channel to signal that all earlier entries have been sent.
type datagram struct {
	msg      []byte
	gossipTo *member // This member is to pass the message on; see Memberlist.Gossip. It is nil for a broadcast.
	flushed  chan struct{}
}

// NewMemberlist starts the transport, and returns once it is listening. It joins the seeds in the background and
// retries forever, so members can start in any order. The caller must call Close.
func NewMemberlist(cfg MemberlistConfig) (*Memberlist, error) {
	if err := cfg.validate(); err != nil {
		return nil, fmt.Errorf("gossip: %w", err)
	}

	ctx, stop := context.WithCancel(context.Background())
	m := &Memberlist{
		cfg:       cfg,
		log:       cmp.Or(cfg.Logger, slog.Default()),
		roster:    newRoster(),
		datagrams: make(chan datagram, maxDatagrams),
		changed:   make(chan struct{}, 1),
		joinNow:   make(chan struct{}, 1),
		found:     make(chan foundNode, maxTargets),
		stop:      stop,
	}
	m.epidemic = newEpidemic(m.roster)
	m.gate = gate{handler: cfg.Handler, counters: &m.counters}
	m.streams = streams{ctx: ctx, send: m.sendStream, counters: &m.counters, slots: make(chan struct{}, maxStreams)}

	if err := m.listen(ctx); err != nil {
		stop()
		return nil, fmt.Errorf("gossip: %w", err)
	}

	m.running.Go(func() { m.sendDatagrams(ctx) })
	m.running.Go(func() { m.keepJoined(ctx) })
	m.running.Go(func() { m.joinFound(ctx) })
	m.running.Go(func() { m.notify(ctx) })
	m.running.Go(func() { m.watchPaths(ctx) })

	watching, cancel := context.WithCancel(ctx)
	m.cancelAddressWatch = cancel
	m.addressWatch.Go(func() { m.watchAddress(watching) })

	m.log.Info("gossip: listening", "address", m.Addr(), "advertised", m.Advertised())
	return m, nil
}

// Name returns "gossip".
func (m *Memberlist) Name() string { return "gossip" }

// Addr returns the host:port on which the transport listens, with the actual port.
func (m *Memberlist) Addr() string { return m.bound.String() }

// Advertised returns the host:port at which other members reach this one.
func (m *Memberlist) Advertised() string {
	return m.present.Load().advertise.String()
}

// Peers returns the other members, sorted by name. It includes members that left or died in the last ten minutes.
func (m *Memberlist) Peers() []delivery.Peer { return m.roster.peers(time.Now()) }

// Limit returns the current size limit in bytes for a message to the given member. Node 0 stands for a broadcast. The
// result is 0 if the message would have no live recipient.
func (m *Memberlist) Limit(to delivery.Node) int {
	isUnknownMember := to != 0 && m.roster.find(to) == nil
	if isUnknownMember || len(m.roster.reachable()) == 0 {
		return 0
	}
	if member := m.roster.find(to); member != nil && member.datagramsOnly() {
		return MaxDatagram
	}
	return delivery.MaxMessage
}

// Status returns the transport's condition. A node calls it every few milliseconds, so it must be cheap. It therefore
// leaves Status.Paths empty; see [Memberlist.Paths].
func (m *Memberlist) Status() delivery.Status {
	members := len(m.roster.reachable())
	s := delivery.Status{
		Name:      m.Name(),
		Connected: members > 0,
		Alone:     members == 0 && m.foundNoMember.Load(),
		Address:   m.Addr(),
		Members:   members,
		Regional:  m.cfg.Regional,
		Largest:   m.Limit(0),
	}

	m.counters.fill(&s)
	s.Advertised = m.Advertised()
	if why := m.unreached.Load(); why != nil && members == 0 {
		s.Unreached = *why
	}
	s.Refused = m.transport.inbound.Stats().Refused + m.transport.bytes.Stats().Refused +
		m.transport.answers.Stats().Refused
	return s
}

// notify reacts to changes of the members in its own goroutine, because memberlist holds a lock during its callbacks.
func (m *Memberlist) notify(ctx context.Context) {
	for {
		select {
		case <-m.changed:
			m.watchMembers(ctx)
			if m.cfg.OnChange != nil {
				m.cfg.OnChange()
			}
		case <-ctx.Done():
			return
		}
	}
}
