package stream

import (
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"sync"

	"rescind/internal/network/admission"
)

const (
	// maxHandshake is how many bytes a client may send before it has authenticated. Without a limit, crypto/tls would
	// buffer far more than the 1.9 kB that a follower sends.
	maxHandshake = 16 << 10

	maxHandshakes = 512  // concurrent handshakes in each of the lobby's two pools
	maxAcquainted = 4096 // addresses in each of the two maps of acquaintances
)

var errHandshake = errors.New("the handshake is too long")

// unauthenticatedConn is a connection from which at most maxHandshake bytes can be read until admitted is set. Only one
// goroutine may read at a time.
type unauthenticatedConn struct {
	net.Conn
	read     int
	admitted bool
}

// Read shortens a read that would cross the limit instead of failing it. Frames that a follower sends right after its
// handshake then stay in the socket until the connection is admitted.
func (c *unauthenticatedConn) Read(p []byte) (int, error) {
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

// lobby limits the connections that have not sent a Hello yet. Addresses that have authenticated before get a second
// pool of slots, because every follower must reconnect periodically and a flood must not lock it out. A lobby is safe
// for concurrent use.
type lobby struct {
	forAll, forKnown *admission.Limiter
	known            acquaintances
}

func newLobby(log *slog.Logger) *lobby {
	silent := slog.New(slog.DiscardHandler) // a full forKnown is not worth logging: forAll may have a slot
	return &lobby{
		forAll:   admission.NewLimiter("connections to the feed that have not shown their key", maxHandshakes, log),
		forKnown: admission.NewLimiter("connections to the feed from addresses of followers", maxHandshakes, silent),
	}
}

// enter acquires a handshake slot and returns the pool to release it to. It returns nil if no slot is free.
func (l *lobby) enter(from netip.Addr) *admission.Limiter {
	switch {
	case l.known.has(from) && l.forKnown.TryAcquire(from, 1):
		return l.forKnown
	case l.forAll.TryAcquire(from, 1):
		return l.forAll
	}
	return nil
}

// acquaintances holds the addresses from which clients have recently authenticated. The zero value is ready for use,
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
