package transport

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"

	"rescind/internal/network/admission"
	"rescind/internal/network/netpolicy"
	"rescind/internal/network/rawsocket"
)

const (
	// streamTimeout limits the lifetime of a TCP connection. It allows 1 MiB at about one megabit a second.
	streamTimeout = 10 * time.Second

	// maxInbound limits the number of concurrent incoming connections.
	//
	// maxInboundBytes limits the bytes read from any one connection, incoming or outgoing. A connection carries only a
	// member list or one message of at most MaxMessage bytes. Without the limit, memberlist would read up to 20 MiB
	// from a client before finding that the client has no key.
	maxInbound      = 64
	maxInboundBytes = 4 << 20

	// inboundCost is the memory charged for each byte read. Memberlist collects the bytes in a buffer that grows by
	// doubling, and then decrypts them into another buffer.
	inboundCost = 3

	// defaultStreamBytes is the default memory budget for all incoming connections together.
	defaultStreamBytes = 64 << 20

	// answerBytes is the memory budget for responses on outgoing connections. They need a limit too, because anyone may
	// be listening at a dialled address. A member with a 63-byte name takes under 300 bytes in a member list, so eight
	// concurrent joins (maxTargets) in a cluster of 1,000 members use less than half of this budget.
	answerBytes = 16 << 20

	// packetBacklog is the number of packets that can wait for memberlist to process them.
	packetBacklog = 1024

	socketBuffer = 2 << 20
	maxPacket    = 64 << 10

	// portTries is the number of attempts to find a port that is free for both TCP and UDP. The kernel picks a free
	// TCP port, which may be in use for UDP.
	portTries = 10
)

// dataMark is the first byte of a datagram or connection that carries an application message. It cannot be confused
// with memberlist's own traffic, which starts with the byte 244.
const dataMark = 'D'

// dialer creates connections whose TCP segments are small enough for tunnels.
var dialer = net.Dialer{Control: netpolicy.NarrowSegments}

// transport owns the UDP and TCP sockets. It implements memberlist.Transport, and differs from memberlist's own
// implementation in three ways:
//
//   - Application messages bypass memberlist, which would add a 64 KiB buffer, two goroutine switches and a second
//     encryption to each.
//   - Every connection has a deadline. Memberlist sets none for SendReliable, so a paused member with open sockets
//     would block a sender forever.
//   - The number of connections is limited, and so is the memory that they use before authentication.
type transport struct {
	ctx          context.Context // Cancelling ctx aborts dials and closes connections.
	loopbackOnly bool            // Without a key, no traffic may leave this host.
	envelopes    envelopes
	data         func(msg []byte)
	dataConn     func(conn *countedConn)
	pathDatagram func(sealed []byte)
	pathConn     func(ctx context.Context, conn *countedConn)

	tcp     *net.TCPListener
	udp     *net.UDPConn
	writer  *rawsocket.Writer
	packets chan *memberlist.Packet
	streams chan net.Conn
	inbound *admission.Limiter // limits the number of incoming connections
	watches *admission.Limiter // limits the number of incoming connections that stay open
	bytes   *admission.Limiter // limits the memory of incoming connections
	answers *admission.Limiter // limits the memory of outgoing connections
	running sync.WaitGroup
}

// newTransport opens the sockets. Once transport.start has been called, the callback named data receives each
// application message that arrives as a datagram. The callback must not block or retain the message.
func newTransport(
	ctx context.Context, bind netip.AddrPort, loopbackOnly bool, streamBytes int64, log *slog.Logger,
	data func(msg []byte),
) (*transport, error) {
	t := &transport{
		ctx: ctx, loopbackOnly: loopbackOnly, data: data,
		packets: make(chan *memberlist.Packet, packetBacklog),
		streams: make(chan net.Conn),
		inbound: admission.NewLimiter("connections to gossip.bind", maxInbound, log),
		watches: admission.NewLimiter("idle connections to gossip.bind", 2*maxMembers, log),
		bytes:   admission.NewLimiter("bytes of connections to gossip.bind", cmp.Or(streamBytes, defaultStreamBytes), log),
		answers: admission.NewLimiter("bytes of answers to gossip", answerBytes, log),
	}
	tries := 1
	if bind.Port() == 0 {
		tries = portTries
	}
	var err error
	for range tries {
		if err = t.listen(bind); err == nil {
			return t, nil
		}
	}
	return nil, err
}

func (t *transport) listen(bind netip.AddrPort) error {
	config := net.ListenConfig{Control: netpolicy.NarrowSegments}
	listener, err := config.Listen(t.ctx, "tcp", bind.String())
	if err != nil {
		return err
	}
	tcp, ok := listener.(*net.TCPListener)
	if !ok {
		return errors.Join(fmt.Errorf("listen at %s: not a TCP address", bind), listener.Close())
	}
	t.tcp = tcp
	if t.udp, err = net.ListenUDP("udp", net.UDPAddrFromAddrPort(netip.AddrPortFrom(bind.Addr(), t.port()))); err != nil {
		return errors.Join(err, tcp.Close())
	}
	_ = t.udp.SetReadBuffer(socketBuffer) // A smaller buffer is acceptable, because lost datagrams are repaired.
	t.writer = rawsocket.NewWriter(t.udp)
	return nil
}

// start starts the goroutines that read from the sockets.
func (t *transport) start() {
	t.running.Go(t.acceptStreams)
	t.running.Go(t.readPackets)
}

func (t *transport) port() uint16 { return t.tcp.Addr().(*net.TCPAddr).AddrPort().Port() }

// readPackets reads and dispatches datagrams until the socket is closed.
func (t *transport) readPackets() {
	buf, reader := make([]byte, maxPacket), rawsocket.NewReader(t.udp)
	for {
		n, from, err := reader.Read(buf)
		switch {
		case errors.Is(err, net.ErrClosed):
			return
		case err != nil || n == 0: // Ignore ICMP errors and empty datagrams.
		default:
			t.packet(buf[:n], from)
		}
	}
}

// packet dispatches a non-empty datagram by its first byte. The buffer b is reused after the call.
func (t *transport) packet(b []byte, from netip.AddrPort) {
	switch b[0] {
	case pathMark:
		t.pathDatagram(b[1:])
	case dataMark:
		t.data(b[1:])
	default:
		t.pass(b, from)
	}
}

// pass queues a packet for memberlist. Like a socket, it drops the packet if the queue is full.
func (t *transport) pass(packet []byte, from netip.AddrPort) {
	if !t.envelopes.admitsPacket(packet) {
		return
	}
	p := &memberlist.Packet{
		Buf: bytes.Clone(packet), Timestamp: time.Now(),
		From: net.UDPAddrFromAddrPort(netip.AddrPortFrom(from.Addr().Unmap(), from.Port())),
	}
	select {
	case t.packets <- p:
	default:
	}
}

// acceptStreams accepts connections until the listener is closed.
func (t *transport) acceptStreams() {
	for {
		conn, err := t.tcp.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil { // For example, the process is out of file descriptors.
			select {
			case <-time.After(100 * time.Millisecond):
			case <-t.ctx.Done():
				return
			}
			continue
		}
		t.admit(conn)
	}
}

// admit serves conn, or closes it if the connection limit is reached.
func (t *transport) admit(conn net.Conn) {
	if conn = t.inbound.Admit(conn); conn == nil {
		return
	}
	bound := t.counted(conn, t.bytes)
	t.running.Go(func() { t.sort(bound) })
}

// sort dispatches a connection by its first byte.
func (t *transport) sort(conn *countedConn) {
	var first [1]byte
	if _, err := conn.Read(first[:]); err != nil {
		conn.Close()
		return
	}
	switch first[0] {
	case pathMark:
		t.pathConn(t.ctx, conn)
	case dataMark:
		t.dataConn(conn)
	default:
		select {
		case t.streams <- t.envelopes.accepted(&peekedConn{countedConn: conn, first: first[:]}):
		case <-t.ctx.Done():
			conn.Close()
		}
	}
}

// peekedConn is a connection whose first byte has already been consumed, and is replayed to the next reader.
type peekedConn struct {
	*countedConn
	first []byte
}

// Read returns the consumed byte first, and then reads from the connection.
func (c *peekedConn) Read(p []byte) (int, error) {
	if len(c.first) > 0 && len(p) > 0 {
		n := copy(p, c.first)
		c.first = c.first[n:]
		return n, nil
	}
	return c.countedConn.Read(p)
}

// send writes one datagram, which must already start with its marker byte.
func (t *transport) send(to netip.AddrPort, marked []byte) (err error) {
	t.writer.WriteAll(marked, []netip.AddrPort{to}, func(_ netip.AddrPort, failure error) { err = failure })
	return err
}

// FinalAdvertiseAddr is part of memberlist.Transport. This package always configures the address, so ip is never
// empty.
func (t *transport) FinalAdvertiseAddr(ip string, port int) (net.IP, int, error) {
	addr, err := netip.ParseAddr(ip)
	if err != nil {
		return nil, 0, fmt.Errorf("advertise %q: %w", ip, err)
	}
	return addr.Unmap().AsSlice(), port, nil
}

// WriteTo is part of memberlist.Transport.
func (t *transport) WriteTo(b []byte, addr string) (time.Time, error) {
	return t.WriteToAddress(b, memberlist.Address{Addr: addr})
}

// WriteToAddress is part of memberlist.NodeAwareTransport.
func (t *transport) WriteToAddress(b []byte, a memberlist.Address) (time.Time, error) {
	to, err := netip.ParseAddrPort(a.Addr)
	if err != nil {
		return time.Time{}, fmt.Errorf("send to a member: %w", err)
	}
	err = t.send(netip.AddrPortFrom(to.Addr().Unmap(), to.Port()), b)
	return time.Now(), err
}

// PacketCh is part of memberlist.Transport.
func (t *transport) PacketCh() <-chan *memberlist.Packet { return t.packets }

// StreamCh is part of memberlist.Transport.
func (t *transport) StreamCh() <-chan net.Conn { return t.streams }

// DialTimeout is part of memberlist.Transport.
func (t *transport) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	return t.DialAddressTimeout(memberlist.Address{Addr: addr}, timeout)
}

// DialAddressTimeout is part of memberlist.NodeAwareTransport.
func (t *transport) DialAddressTimeout(a memberlist.Address, timeout time.Duration) (net.Conn, error) {
	if t.loopbackOnly && !netpolicy.IsLoopback(a.Addr) {
		return nil, fmt.Errorf("without a key only loopback addresses are dialled, and %s is not one", a.Addr)
	}
	ctx, cancel := context.WithTimeout(t.ctx, timeout)
	defer cancel()
	conn, err := dialer.DialContext(ctx, "tcp", a.Addr)
	if err != nil {
		return nil, err
	}
	return t.envelopes.dialled(t.counted(conn, t.answers)), nil
}

// Shutdown is part of memberlist.Transport. It closes the sockets and waits for the goroutines that read them.
func (t *transport) Shutdown() error {
	err := errors.Join(t.tcp.Close(), t.udp.Close())
	t.writer.Close()
	t.running.Wait()
	return err
}
