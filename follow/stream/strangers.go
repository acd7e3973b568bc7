package stream

import (
	"errors"
	"net"
	"net/netip"
	"sync"
)

const (
	// maxHandshake bounds what a connection brings before it has shown the key, in bytes. Left to
	// itself, crypto/tls would buffer far more than a follower sends.
	maxHandshake = 16 << 10

	maxAcquainted = 4096 // addresses in one generation
)

var errHandshake = errors.New("the handshake is too long")

// strangerConn yields maxHandshake bytes until it is admitted. One goroutine reads at a time.
type strangerConn struct {
	net.Conn
	read     int
	admitted bool
}

// Read stops at the bound, so that what a follower sends right behind its handshake waits for it.
func (c *strangerConn) Read(p []byte) (int, error) {
	if c.admitted {
		return c.Conn.Read(p)
	}
	if c.read == maxHandshake {
		return 0, errHandshake
	}
	n, err := c.Conn.Read(p[:min(len(p), maxHandshake-c.read)])
	c.read += n
	return n, err
}

// acquaintances are the latest addresses from which the key was shown. They have a room of their
// own, since every follower is sent away after a while and must connect anew. The zero value is
// ready for use, and safe for concurrent use.
type acquaintances struct {
	mu            sync.Mutex
	recent, older map[netip.Addr]bool
}

func (a *acquaintances) add(addr netip.Addr) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.recent == nil || len(a.recent) == maxAcquainted {
		a.recent, a.older = map[netip.Addr]bool{}, a.recent
	}
	a.recent[addr.Unmap()] = true
}

func (a *acquaintances) has(addr netip.Addr) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	addr = addr.Unmap()
	return a.recent[addr] || a.older[addr]
}
