package cluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"rescind/gossip"
	"rescind/internal/base/retry"
	"rescind/internal/network/delivery"
	"rescind/internal/protocol/fleet"
)

// This file models memberlist, DNS and NATS in memory, for nodes in a bubble of testing/synctest. The models
// keep the contracts of the interfaces Memberlist and NATSClient, and say nothing about the real transports.

// virtualNet is the network of all bubbles. Every address is unique in the process, so no test reaches another's nodes.
var virtualNet = struct {
	sync.Mutex // The mutex guards these fields, and those of all virtual transports and servers.
	addresses  int
	gossip     map[string]*virtualGossip
	servers    map[string]*virtualNATSServer
	names      map[string]virtualName // The keys are dns+ seeds.

	realServers map[string]func() (net.Conn, error) // The keys are URLs; see routeNATS.
}{
	names:       map[string]virtualName{},
	realServers: map[string]func() (net.Conn, error){},
	gossip:      map[string]*virtualGossip{},
	servers:     map[string]*virtualNATSServer{},
}

const (
	virtualLatency = 200 * time.Microsecond // A message takes this long, and a connection twice as long.
	virtualRetry   = 200 * time.Millisecond // A transport tries its seeds or its server this often.
	epidemicDelay  = 200 * time.Millisecond // A gossiped message takes this long.
)

var errRefused = errors.New("connection refused")

func withVirtualNet(f func()) {
	virtualNet.Lock()
	defer virtualNet.Unlock()
	f()
}

// virtualAddr returns the address itself, or a new loopback address if it has no port. The caller holds the mutex.
func virtualAddr(address string) string {
	if _, port, _ := net.SplitHostPort(address); port != "0" && port != "" {
		return address
	}
	virtualNet.addresses++
	return fmt.Sprintf("127.0.%d.%d:7946", 1+virtualNet.addresses/250, 1+virtualNet.addresses%250)
}

// virtualName is the answer of DNS for a seed. A name that does not exist has neither addresses nor an error.
type virtualName struct {
	addresses []string
	err       error
}

// lookUpVirtually resolves a seed. isDynamic is false for a seed that is an address.
func lookUpVirtually(seed string) (answer virtualName, isDynamic bool) {
	if !strings.HasPrefix(seed, "dns+") {
		return virtualName{addresses: []string{seed}}, false
	}
	virtualNet.Lock()
	defer virtualNet.Unlock()
	return virtualNet.names[seed], true
}

// virtualPort is the part that both transports share: it passes arriving messages to the node, in order.
type virtualPort struct {
	delivery.Endpoint
	arrivals chan virtualMessage
	ctx      context.Context
	stop     context.CancelFunc
	running  sync.WaitGroup

	status  delivery.Status // Only the counters are kept here.
	isCut   bool            // Every message to or from the port is lost; see cutOff.
	isDeaf  bool            // Every message to the port is lost.
	latency time.Duration   // A message to the port takes this long.
	loses   func() bool     // This function decides whether a message to the port is lost, unless it is nil.

	firewall firewall
}

// firewall is a fault that also prevents connections. The zero value lets everything pass.
type firewall struct {
	zone              int // Nothing passes between different zones.
	dropsIn, dropsOut bool
	rejects           bool // A connection fails at once, and does not time out.
}

type virtualMessage struct {
	via   string
	bytes []byte
	due   time.Time
}

func (p *virtualPort) open(e delivery.Endpoint) {
	p.Endpoint, p.latency = e, virtualLatency
	p.arrivals = make(chan virtualMessage, 4096)
	p.ctx, p.stop = context.WithCancel(context.Background())
	p.running.Go(p.deliver)
}

func (p *virtualPort) deliver() {
	for {
		select {
		case m := <-p.arrivals:
			if retry.Pause(p.ctx, time.Until(m.due)) {
				p.Handler(m.via, m.bytes)
			}
		case <-p.ctx.Done():
			return
		}
	}
}

func (p *virtualPort) reaches(to *virtualPort) bool {
	isFiltered := p.firewall.dropsOut || to.firewall.dropsIn || p.firewall.zone != to.firewall.zone
	return !p.isCut && !to.isCut && !isFiltered
}

// sendTo loses the message if a port has a fault, or the receiver's queue is full. The caller holds the mutex.
func (p *virtualPort) sendTo(to *virtualPort, via string, msg []byte) {
	p.status.Sent++
	p.status.SentBytes += uint64(len(msg))
	if !p.reaches(to) || to.isDeaf {
		return
	}
	if to.loses != nil && to.loses() {
		return
	}

	select {
	case to.arrivals <- virtualMessage{via: via, bytes: bytes.Clone(msg), due: time.Now().Add(to.latency)}:
		to.status.Received++
		to.status.ReceivedBytes += uint64(len(msg))
	default:
		to.status.Overrun++
	}
}

// cutOff makes the virtual network lose all messages from and to n, or stops that. Like a frozen machine, n refuses no
// connection, and stays a live member of memberlist.
func cutOff(n *Node, isCut bool) {
	withVirtualNet(func() {
		if g, ok := n.network.memberlist.(*virtualGossip); ok {
			g.isCut = isCut
		}
		if c, ok := n.network.nats.(*virtualNATS); ok {
			c.isCut = isCut
		}
	})
}

// virtualGossip is a Memberlist. A contact introduces all live members of both sides to each other at once.
type virtualGossip struct {
	virtualPort
	address string
	seeds   []string

	keys          [][]byte
	peers         map[*virtualGossip]delivery.Peer
	hasTriedSeeds bool
	foundNoMember bool
	otherKeyAt    time.Time

	missesNews bool // The member learns of another one only if one of the two contacts the other.
}

func virtualGossipOf(n *Node) *virtualGossip { return n.network.memberlist.(*virtualGossip) }

func openVirtualGossip(e delivery.Endpoint, o delivery.MemberlistOptions) (_ delivery.Memberlist, err error) {
	g := &virtualGossip{seeds: o.Join, keys: o.Keys, peers: map[*virtualGossip]delivery.Peer{}}
	virtualNet.Lock()
	defer virtualNet.Unlock()
	if g.address = virtualAddr(o.Bind); virtualNet.gossip[g.address] != nil {
		return nil, fmt.Errorf("%s is in use", g.address)
	}

	virtualNet.gossip[g.address] = g
	g.open(e)
	g.running.Go(g.keepJoined)
	return g, nil
}

func (*virtualGossip) SetDatabase(fleet.Replica) {}

func (g *virtualGossip) keepJoined() {
	for pause := time.Duration(0); retry.Pause(g.ctx, pause); pause = min(2*pause+virtualRetry, 5*time.Second) {
		var err error
		for _, seed := range g.seeds {
			err = errors.Join(err, g.joinSeed(seed))
		}
		withVirtualNet(func() {
			g.hasTriedSeeds, g.foundNoMember = true, err == nil && len(g.live()) == 0
			if err != nil {
				g.status.Errors++
				g.status.LastError = err.Error()
			}
		})
	}
}

func (g *virtualGossip) joinSeed(seed string) (err error) {
	answer, _ := lookUpVirtually(seed)
	if len(answer.addresses) == 0 {
		return fmt.Errorf("the seed %s has no address", seed)
	}
	for _, address := range answer.addresses {
		err = errors.Join(err, g.Contact(g.ctx, address))
	}
	return err
}

func (g *virtualGossip) Contact(ctx context.Context, address string) error {
	if !retry.Pause(ctx, 2*virtualLatency) {
		return ctx.Err()
	}

	virtualNet.Lock()
	defer virtualNet.Unlock()
	other := virtualNet.gossip[address]
	isOpen := other != nil && g.reaches(&other.virtualPort) && other.reaches(&g.virtualPort)
	switch {
	case other == g || g.ctx.Err() != nil:
		return nil
	case other == nil, !isOpen && (g.firewall.rejects || other.firewall.rejects):
		return errRefused
	case !isOpen:
		return context.DeadlineExceeded
	case !g.sharesKeyWith(other):
		g.otherKeyAt, g.status.ForeignAt, other.status.ForeignAt = time.Now(), time.Now(), time.Now()
		g.status.Foreign++
		other.status.Foreign++
		return errors.New("the seed has another key")
	}

	introduce := func(to, member *virtualGossip) {
		if !to.missesNews || to == g || to == other {
			to.note(member, delivery.PeerAlive)
		}
	}
	theirs := append(other.live(), other)
	for _, a := range append(g.live(), g) {
		for _, b := range theirs {
			introduce(a, b)
			introduce(b, a)
		}
	}
	return nil
}

func (g *virtualGossip) sharesKeyWith(other *virtualGossip) bool {
	if g.Cluster != other.Cluster || len(g.keys) == 0 || len(other.keys) == 0 {
		return g.Cluster == other.Cluster && len(g.keys) == len(other.keys)
	}
	return slices.ContainsFunc(other.keys, func(key []byte) bool { return bytes.Equal(key, g.keys[0]) })
}

// note records the state of another member. The caller holds the mutex.
func (g *virtualGossip) note(other *virtualGossip, state delivery.PeerState) {
	if other == g || g.peers[other].State == state {
		return
	}
	g.peers[other] = delivery.Peer{
		Node: other.Node, Name: other.Endpoint.Name, Address: other.address, State: state, Since: time.Now(),
	}
	g.OnChange()
}

// live returns the other live members. The caller holds the mutex.
func (g *virtualGossip) live() (members []*virtualGossip) {
	for other, peer := range g.peers {
		if peer.State == delivery.PeerAlive {
			members = append(members, other)
		}
	}
	return members
}

// reached returns the live members with the given ID, or all of them if it is 0. The caller holds the mutex.
func (g *virtualGossip) reached(to delivery.Node) []*virtualGossip {
	return slices.DeleteFunc(g.live(), func(other *virtualGossip) bool { return to != 0 && other.Node != to })
}

func (*virtualGossip) Name() string           { return "gossip" }
func (g *virtualGossip) Addr() string         { return g.address }
func (g *virtualGossip) Advertised() string   { return g.address }
func (*virtualGossip) Paths() []delivery.Path { return nil }
func (g *virtualGossip) Broadcast(msg []byte) { g.Send(0, msg) }

func (g *virtualGossip) Send(to delivery.Node, msg []byte) bool {
	virtualNet.Lock()
	defer virtualNet.Unlock()
	receivers := g.reached(to)
	for _, other := range receivers {
		g.sendTo(&other.virtualPort, g.Name(), msg)
	}
	return len(receivers) > 0
}

// Gossip lets the member first spread the message, or this node if it is 0.
func (g *virtualGossip) Gossip(msg []byte, first delivery.Node) {
	virtualNet.Lock()
	defer virtualNet.Unlock()
	spreader := g
	if firsts := g.reached(first); first != 0 && len(firsts) > 0 && !g.isCut {
		spreader = firsts[0]
		g.sendTo(&spreader.virtualPort, delivery.ViaEpidemic, msg)
	}

	time.AfterFunc(epidemicDelay, func() {
		virtualNet.Lock()
		defer virtualNet.Unlock()
		for _, other := range spreader.live() {
			if other != g {
				spreader.sendTo(&other.virtualPort, delivery.ViaEpidemic, msg)
			}
		}
	})
}

func (g *virtualGossip) Limit(to delivery.Node) int {
	virtualNet.Lock()
	defer virtualNet.Unlock()
	if len(g.reached(to)) == 0 {
		return 0
	}
	return delivery.MaxMessage
}

func (g *virtualGossip) Status() delivery.Status {
	virtualNet.Lock()
	defer virtualNet.Unlock()
	s := g.status
	s.Name, s.Address, s.Advertised = g.Name(), g.address, g.address
	s.Members = len(g.live())
	s.Connected = s.Members > 0
	s.Alone = !s.Connected && (g.foundNoMember || len(g.seeds) == 0)
	return s
}

func (g *virtualGossip) Peers() []delivery.Peer {
	virtualNet.Lock()
	defer virtualNet.Unlock()
	return slices.SortedFunc(maps.Values(g.peers), func(a, b delivery.Peer) int { return a.Since.Compare(b.Since) })
}

func (g *virtualGossip) SetKeys(keys [][]byte) error {
	withVirtualNet(func() { g.keys = keys })
	return nil
}

func (g *virtualGossip) SeedsTried() bool {
	virtualNet.Lock()
	defer virtualNet.Unlock()
	return g.hasTriedSeeds || len(g.seeds) == 0
}

func (g *virtualGossip) SeedHasOtherKey() bool {
	virtualNet.Lock()
	defer virtualNet.Unlock()
	return time.Since(g.otherKeyAt) < 10*time.Second
}

// These are the values of the type Response of package survey, which only package gossip may import.
const (
	sightingTimedOut = iota
	sightingReset
	sightingRefused
	sightingAnswered
)

func (g *virtualGossip) Survey(ctx context.Context, reached, missing []gossip.Origin) (s gossip.Survey) {
	s.Addresses = map[gossip.Origin]string{gossip.Origin(g.Node): g.address}
	s.Sightings = newMapLike(s.Sightings)
	s.Seeds = slices.Grow(s.Seeds, len(g.seeds))[:len(g.seeds)]
	addresses := []string{g.address}
	for i, seed := range g.seeds {
		answer, isDynamic := lookUpVirtually(seed)
		s.Seeds[i].Name, s.Seeds[i].Dynamic = seed, isDynamic
		s.Seeds[i].Addresses, s.Seeds[i].Error = answer.addresses, answer.err
		addresses = append(addresses, answer.addresses...)
	}

	lastAt := map[string]delivery.Peer{}
	for _, p := range g.Peers() {
		lastAt[p.Address] = p
		origin := gossip.Origin(p.Node)
		isAskedFor := slices.Contains(reached, origin) || slices.Contains(missing, origin)
		if isAskedFor {
			s.Addresses[origin] = p.Address
		}
		if isAskedFor || p.State == delivery.PeerAlive {
			addresses = append(addresses, p.Address)
		}
	}

	for _, address := range addresses {
		seen := s.Sightings[address]
		last, hadMember := lastAt[address]
		seen.HadMember, seen.Vacated = hadMember || address == g.address, last.State == delivery.PeerLeft
		switch err := g.Contact(ctx, address); {
		case errors.Is(err, errRefused):
			seen.Response, seen.Vacated = sightingRefused, true // All addresses are on one machine.
		case errors.Is(err, context.DeadlineExceeded), ctx.Err() != nil:
			seen.Response = sightingTimedOut
		case err != nil:
			seen.Response = sightingReset
		default:
			seen.Response, seen.Origin = sightingAnswered, originAt(address)
		}
		s.Sightings[address] = seen
	}
	return s
}

func newMapLike[K comparable, V any](map[K]V) map[K]V { return map[K]V{} }

func originAt(address string) (origin gossip.Origin) {
	withVirtualNet(func() {
		if g := virtualNet.gossip[address]; g != nil {
			origin = gossip.Origin(g.Node)
		}
	})
	return origin
}

// Close announces that the member leaves, which takes a round of gossip. The messages that it has sent still arrive.
func (g *virtualGossip) Close(ctx context.Context) error {
	var hasPeers bool
	withVirtualNet(func() {
		hasPeers = len(g.live()) > 0
		g.stop()
		if virtualNet.gossip[g.address] == g {
			delete(virtualNet.gossip, g.address)
		}
		for _, other := range g.live() {
			other.note(g, delivery.PeerLeft)
		}
		clear(g.peers)
	})
	g.running.Wait()
	if hasPeers {
		retry.Pause(ctx, epidemicDelay)
	}
	return nil
}

// idleListener is a parent's listener to which nobody connects.
type idleListener struct {
	closed chan struct{}
	once   sync.Once
}

func listenIdly(string) (net.Listener, error) { return &idleListener{closed: make(chan struct{})}, nil }

func (*idleListener) Addr() net.Addr { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)} }

func (l *idleListener) Accept() (net.Conn, error) {
	<-l.closed
	return nil, net.ErrClosed
}

func (l *idleListener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}
