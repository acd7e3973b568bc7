package stream

import (
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"sync"

	"rescind/internal/admission"
)

const (
	// maxHandshake bounds what a connection brings before it has shown the key, in bytes. Left to
	// itself, crypto/tls would buffer far more than the 1.9 kB that a follower sends.
	maxHandshake = 16 << 10

	maxHandshakes = 512  // at one time in each room of the lobby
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

// lobby bounds the connections that have not said hello yet. Known addresses have a second room, since
// every follower is sent away after a while and must connect anew. It is safe for concurrent use.
type lobby struct {
	forAll, forKnown *admission.Limiter
	known            acquaintances
}

func newLobby(log *slog.Logger) *lobby {
	silent := slog.New(slog.DiscardHandler) // whoever finds no place there may still find one in forAll
	return &lobby{
		forAll:   admission.NewLimiter("connections to the feed that have not shown their key", maxHandshakes, log),
		forKnown: admission.NewLimiter("connections to the feed from addresses of followers", maxHandshakes, silent),
	}
}

// enter takes a place, and returns the room to give it back to, or nil if there is none.
func (l *lobby) enter(from netip.Addr) *admission.Limiter {
	switch {
	case l.known.has(from) && l.forKnown.TryAcquire(from, 1):
		return l.forKnown
	case l.forAll.TryAcquire(from, 1):
		return l.forAll
	}
	return nil
}

// acquaintances are the latest addresses from which the key was shown. The zero value is ready for use,
// and safe for concurrent use.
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
	a.recent[addr] = true
}

func (a *acquaintances) has(addr netip.Addr) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.recent[addr] || a.older[addr]
}
