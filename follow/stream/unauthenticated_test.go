package stream

import (
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rescind/internal/base/secret"
)

// farListener makes its connections look as if they came from 10.0.0.host.
type farListener struct {
	net.Listener
	host atomic.Uint32
}

type farConn struct {
	net.Conn
	from net.Addr
}

func (l *farListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	return farConn{conn, &net.TCPAddr{IP: net.IPv4(10, 0, 0, byte(l.host.Load()))}}, err
}

func (c farConn) RemoteAddr() net.Addr { return c.from }

// Unauthenticated clients take all the capacity that they can. A follower that has connected before still gets in.
func TestAttackStrangersCrowdTheFeed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, keys := &farListener{Listener: listenInMemory(t)}, DeriveKeys([]byte("0123456789abcdef0123456789abcdef"), "prod")
		s, err := Serve(l, ServerConfig{Keys: keys, Logger: slog.New(slog.DiscardHandler)})
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		dialer, err := NewDialer([]string{l.Addr().String()}, keys)
		if err != nil {
			t.Fatal(err)
		}
		follow := func(host uint32) error {
			l.host.Store(host)
			conn, err := dialer.Dial(t.Context())
			if err == nil {
				conn.Close()
			}
			return err
		}
		if err := errors.Join(follow(1), follow(11)); err != nil {
			t.Fatal(err)
		}
		synctest.Wait() // The parent releases the places of both.
		for host := byte(2); host < 10; host++ {
			for s.lobby.forAll.TryAcquire(netip.AddrFrom4([4]byte{10, 0, 0, host}), 1) {
			}
		}
		// These clients are behind the same NAT as another follower.
		for s.lobby.forKnown.TryAcquire(netip.AddrFrom4([4]byte{10, 0, 0, 11}), 1) {
		}
		if before, never := follow(1), follow(10); before != nil || never == nil {
			t.Errorf("a follower that was here: %v; one that was not: %v", before, never)
		}
		if n := s.Stats().CrowdedOut; n != 1 {
			t.Errorf("%d were counted as crowded out", n)
		}
	})
}

// The followers behind one NAT have the share of any address besides that of a known one.
func TestKnownAddressUsesBothRooms(t *testing.T) {
	l, nat := newLobby(slog.New(slog.DiscardHandler)), netip.MustParseAddr("10.0.0.1")
	l.known.add(nat)
	places := 0
	for l.enter(nat) != nil {
		places++
	}
	if places != 2*maxHandshakes/4 {
		t.Errorf("it has %d places", places)
	}
}

func TestAttackEndlessHandshake(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		here, there := net.Pipe()
		defer here.Close()
		keys, err := DeriveKeys([]byte("0123456789abcdef0123456789abcdef"), "prod").asParent()
		if err != nil {
			t.Fatal(err)
		}
		go func() {
			defer there.Close()
			(&Server{ctx: t.Context(), settings: secret.Hide(keys)}).greet(there)
		}()
		record := append([]byte{22, 3, 1, 4, 0}, make([]byte, 1<<10)...) // of the handshake
		copy(record[5:], []byte{1, 0, 255, 255})                         // a ClientHello of 64 KiB
		sent := 0
		for err == nil && sent <= 2*maxHandshake {
			here.SetWriteDeadline(time.Now().Add(time.Minute))
			var n int
			n, err = here.Write(record)
			sent += n
		}
		if sent != maxHandshake {
			t.Errorf("it has read %d bytes: %v", sent, err)
		}
	})
}
