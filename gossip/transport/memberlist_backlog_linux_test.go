package transport

import (
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"rescind/internal/network/delivery"
	"rescind/internal/network/seal"
	"rescind/internal/testing/fixtures"
)

// backlogDelay is longer than a path check waits for a datagram at an empty socket.
const backlogDelay = 2 * pathPings * pathPause

// A backlog in the socket of either node is not mistaken for a blocked path.
func TestBacklogIsNotABlockedPath(t *testing.T) {
	t.Parallel()
	for role, seesLateDatagram := range map[string]func(*testing.T, *Memberlist) bool{
		"initiator": initiatorSeesLateEcho,
		"responder": responderSeesLatePing,
	} {
		for _, hasBacklog := range []bool{true, false} {
			m := unreadMember(t, hasBacklog)
			synctest.Test(t, func(t *testing.T) {
				if works := seesLateDatagram(t, m); works != hasBacklog {
					t.Errorf("the %s says that UDP works: %t; it has a backlog: %t", role, works, hasBacklog)
				}
			})
		}
	}
}

// unreadMember returns a member whose socket nobody reads, so that virtual time can advance. The member has no address,
// so each dial of a path check fails at once.
func unreadMember(t *testing.T, hasBacklog bool) *Memberlist {
	socket, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { socket.Close() })
	ring, err := seal.NewRing("prod", pathKeys([][]byte{testKey}))
	if err != nil {
		t.Fatal(err)
	}
	m := &Memberlist{paths: newPaths(ring), transport: &transport{udp: socket}}
	m.present.Store(new(presence))

	if hasBacklog {
		if _, err := socket.WriteTo([]byte("unread"), socket.LocalAddr()); err != nil {
			t.Fatal(err)
		}
		fixtures.Eventually(t, "the socket has a backlog", m.transport.backlogged)
	}
	return m
}

func initiatorSeesLateEcho(t *testing.T, m *Memberlist) bool {
	var path delivery.Path
	var checking sync.WaitGroup
	checking.Go(func() {
		var err error
		if path, err = m.checkPath(t.Context(), ""); err != nil {
			t.Error(err)
		}
	})

	time.Sleep(backlogDelay)
	echo := pathMessage{Kind: pathEcho}
	m.paths.mu.Lock()
	for nonce := range m.paths.waiting {
		echo.Nonce = nonce
	}
	m.paths.mu.Unlock()
	m.pathDatagram(m.paths.seal(echo))

	checking.Wait()
	return path.UDPIn
}

func responderSeesLatePing(t *testing.T, m *Memberlist) bool {
	initiator, responder := net.Pipe()
	bound := &boundConn{Conn: responder, release: func() bool { return true }}
	var responding sync.WaitGroup
	responding.Go(func() { m.pathConn(t.Context(), &countedConn{boundConn: bound}) })
	defer responding.Wait()
	defer initiator.Close()
	if err := m.paths.write(initiator, pathMessage{Kind: pathCheck, Nonce: 1}); err != nil {
		t.Fatal(err)
	}

	time.Sleep(backlogDelay)
	m.pathDatagram(m.paths.seal(pathMessage{Kind: pathPing, Nonce: 1}))

	report, err := m.paths.read(initiator)
	if err != nil {
		t.Fatal(err)
	}
	return report.SawUDP
}
