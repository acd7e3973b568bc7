package transport

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"sync"
	"time"

	"rescind/internal/network/admission"
)

// boundConn is a connection that has a deadline, and that closes when the transport's context ends.
type boundConn struct {
	net.Conn
	release func() bool
}

func (t *transport) bind(conn net.Conn) *boundConn {
	_ = conn.SetDeadline(time.Now().Add(streamTimeout)) // This fails only if conn is already closed.
	return &boundConn{Conn: conn, release: context.AfterFunc(t.ctx, func() { conn.Close() })}
}

// Close closes the connection. It is safe to call more than once.
func (c *boundConn) Close() error {
	c.release()
	return c.Conn.Close()
}

// errMemoryLimit is returned when a connection exceeds its memory budget.
var errMemoryLimit = errors.New("the connection exceeds the memory limit for gossip connections")

// countedConn is a connection to an unauthenticated peer. The bytes read from it are charged to a memory budget
// until it is closed.
type countedConn struct {
	*boundConn
	limiter *admission.Limiter
	from    netip.Addr

	mu     sync.Mutex // guards the fields below
	read   int64
	taken  int64
	closed bool
}

// counted gives conn a deadline, and charges the bytes read from it to a memory budget.
func (t *transport) counted(conn net.Conn, limiter *admission.Limiter) *countedConn {
	return &countedConn{boundConn: t.bind(conn), limiter: limiter, from: admission.AddrOf(conn.RemoteAddr())}
}

// Read fails with errMemoryLimit if the memory budget is exhausted.
func (c *countedConn) Read(p []byte) (int, error) {
	n, err := c.boundConn.Read(p)
	if n > 0 && !c.take(int64(n)) {
		return 0, errMemoryLimit
	}
	return n, err
}

func (c *countedConn) take(n int64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.read += n
	if c.closed || c.read > maxInboundBytes || !c.limiter.TryAcquire(c.from, n*inboundCost) {
		return false
	}
	c.taken += n * inboundCost
	return true
}

// Close closes the connection and releases its share of the budget. It is safe to call more than once.
func (c *countedConn) Close() error {
	c.mu.Lock()
	taken := c.taken
	c.taken, c.closed = 0, true
	c.mu.Unlock()
	if taken > 0 {
		c.limiter.Release(c.from, taken)
	}
	return c.boundConn.Close()
}
